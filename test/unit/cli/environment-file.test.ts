import { chmodSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { decodeEnvironmentFile, parseEnvironmentFile } from '../../../src/cli/init/environment-file.ts'
import { exposedSecretWarnings, syntaxFindings } from '../../../src/cli/tool/check/service-variables.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const filesOf = (text, path = 'a.env') => new Map([[path, parseEnvironmentFile(text)]])

// The values are those that systemd 252 reads
it.each([
  ['A = a b \r\n', 'a b', /^$/],
  ['A="a \\\n b\\"\\c"', 'a  b"\\c', /^$/],
  ["A='a\\\nb # c'", 'a\\\nb # c', /^$/],
  ['A=a\\\\b\\ "c"#d', 'a\\b "c"#d', /^$/],
  ['\ufeff# note\nA=a\n;A=b', 'a', /^$/],
  ['\nA="a" # note', 'a# note', /^error a.env:2: A: systemd appends the comment/],
  ['A=a\\b', 'ab', /^error .* removes a backslash/],
  ['A="a \\\r\nb"', 'a \\\r\nb', /^error .* CRLF/],
  ['A=a\\\r\nb', 'a', /^error .* CRLF/],
  ['ARGS="a" # note', undefined, /^error /],
  ['UNUSED="a" # note', undefined, /^warning /],
  ['A=a #b', 'a #b', /^warning .* part of the value/],
  ['export A=a', undefined, /^warning .* ignores this line/],
  ['\ufeffA=a', undefined, /^warning .* byte order mark/],
  ['# note \\\nA=a', undefined, /^warning .* after a comment/],
])('reads %j as %j', (text, value, finding) => {
  const { errors, warnings } = syntaxFindings(filesOf(text), new Set(['A']))

  expect(parseEnvironmentFile(text).variables.get('A')).toBe(value)
  expect([...errors.map((one) => `error ${one}`), ...warnings.map((one) => `warning ${one}`)].join()).toMatch(finding)
})

it.each([
  ['A=a\nUNUSED=gr\xfcn', ['a.env:2: this is not valid UTF-8, so systemd rejects the whole file']],
  ['A="\xef\xbf\xbf"', [expect.stringContaining('a.env:1:')]],
  ['# gr\xfcn\nA=gr\xc3\xbcn \xef\xbf\xbd', []],
])('finds in the bytes %j what makes systemd reject the file', (latin1, errors) => {
  const files = new Map([['a.env', decodeEnvironmentFile(Buffer.from(latin1, 'latin1'))]])
  expect(syntaxFindings(files, new Set(['A'])).errors).toEqual(errors)
})

it.each([
  { directoryMode: 0o755, fileMode: 0o644, expected: [expect.stringContaining('every user can read KEY in')] },
  { directoryMode: 0o755, fileMode: 0o640, expected: [] },
  { directoryMode: 0o750, fileMode: 0o644, expected: [] },
])('warns only of secrets that every user can read (%#)', ({ directoryMode, fileMode, expected }) => {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const file = join(path, 'a.env')
  writeFileSync(file, '')
  chmodSync(file, fileMode)
  chmodSync(path, directoryMode)

  expect(exposedSecretWarnings(filesOf('KEY=a\nINTERVAL=1s', file), ['KEY', 'ELSEWHERE'])).toEqual(expected)
})
