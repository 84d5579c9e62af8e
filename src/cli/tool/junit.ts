// Writes test results as JUnit XML, for `promhive tool test --junit`. Source: prometheus util/junitxml.

export type JunitCase = { readonly name: string; readonly failures: string[]; error: string | null }
export type JunitSuite = {
  readonly name: string
  tests: number
  failures: number
  errors: number
  /** `2006-01-02T15:04:05`. */
  timestamp: string
  readonly cases: JunitCase[]
}

export function junitSuite(name: string): JunitSuite {
  return { name, tests: 0, failures: 0, errors: 0, timestamp: '', cases: [] }
}

/** Adds a case, without counting it as a test. */
export function junitCase(suite: JunitSuite, name: string): JunitCase {
  const made: JunitCase = { name, failures: [], error: null }
  suite.cases.push(made)
  return made
}

export function printJunit(suites: readonly JunitSuite[]): string {
  return `<testsuites>${suites.map(printSuite).join('')}</testsuites>`
}

function printSuite(suite: JunitSuite): string {
  const head = `name="${escape(suite.name)}" tests="${suite.tests}" failures="${suite.failures}" errors="${suite.errors}" skipped="0" timestamp="${escape(suite.timestamp)}"`
  return `<testsuite ${head}>${suite.cases.map(printCase).join('')}</testsuite>`
}

function printCase({ name, failures, error }: JunitCase): string {
  const inside =
    failures.map((failure) => `<failure>${escape(failure)}</failure>`).join('') +
    (error === null ? '' : `<error>${escape(error)}</error>`)
  return `<testcase name="${escape(name)}">${inside}</testcase>`
}

const forms: Readonly<Record<string, string>> = {
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '\t': '&#x9;',
  '\n': '&#xA;',
  '\r': '&#xD;',
}

/** Characters that XML cannot contain, such as most control characters, become U+FFFD. */
function escape(text: string): string {
  return text
    .toWellFormed()
    .replace(/["'&<>\t\n\r]|[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/g, (char) => forms[char] ?? '\ufffd')
}
