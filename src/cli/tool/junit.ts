// Writes test results as JUnit XML, for `promhive tool test --junit`. Source: prometheus util/junitxml.

export type JunitCase = { readonly name: string; readonly failures: string[]; error: string | null }
export type JunitSuite = {
  readonly name: string
  tests: number
  failures: number
  errors: number
  /** Such as `2006-01-02T15:04:05`; '' until the caller sets it. */
  timestamp: string
  readonly cases: JunitCase[]
}

export function junitSuite(name: string): JunitSuite {
  return { name, tests: 0, failures: 0, errors: 0, timestamp: '', cases: [] }
}

/** Adds a case, without counting it as a test. */
export function addJunitCase(suite: JunitSuite, name: string): JunitCase {
  const testCase: JunitCase = { name, failures: [], error: null }
  suite.cases.push(testCase)
  return testCase
}

export function printJunit(suites: readonly JunitSuite[]): string {
  return `<testsuites>${suites.map(printSuite).join('')}</testsuites>`
}

function printSuite(suite: JunitSuite): string {
  const attributes = [
    `name="${escape(suite.name)}"`,
    `tests="${suite.tests}"`,
    `failures="${suite.failures}"`,
    `errors="${suite.errors}"`,
    'skipped="0"',
    `timestamp="${escape(suite.timestamp)}"`,
  ]
  return `<testsuite ${attributes.join(' ')}>${suite.cases.map(printCase).join('')}</testsuite>`
}

function printCase({ name, failures, error }: JunitCase): string {
  const content =
    failures.map((failure) => `<failure>${escape(failure)}</failure>`).join('') +
    (error === null ? '' : `<error>${escape(error)}</error>`)
  return `<testcase name="${escape(name)}">${content}</testcase>`
}

const xmlEscapes: Readonly<Record<string, string>> = {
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
    .replace(/["'&<>\t\n\r]|[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/g, (char) => xmlEscapes[char] ?? '\ufffd')
}
