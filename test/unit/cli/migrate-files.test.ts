// The secrets of a configuration that `promhive migrate` gets with --config.file.
import { writeFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { checkNamedFiles } from '../../../src/cli/migrate/named-files.ts'
import { temporaryDirectory } from '../../support/processes.ts'

function check(original: string, copy: string): void {
  const serviceWith = (text: string) => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    writeFileSync(`${path}/prometheus.yml`, text)
    return { configFile: `${path}/prometheus.yml`, account: { uid: 0, gid: 0, groups: [] } }
  }
  checkNamedFiles(serviceWith(original), serviceWith(copy))
}

// Only root can act as a service's user
describe.runIf(process.getuid?.() === 0)('a copy of the configuration in another directory', () => {
  it.each([
    { name: 'a new secret', original: '{}', copy: 'password_file: /missing/password' },
    { name: 'a secret with a relative path', original: 'key_file: key', copy: 'key_file: key' },
  ])('is refused if $name is missing', ({ original, copy }) => {
    expect(() => check(original, copy)).toThrow('which does not exist')
  })

  it.each([
    { name: 'a readable secret', original: '{}', copy: 'password_file: /dev/null' },
    { name: 'a secret that was missing before', original: 'key_file: /missing/key', copy: 'key_file: /missing/key' },
    { name: 'a new log', original: '{}', copy: 'query_log_file: /missing/queries.log' },
  ])('may name $name', ({ original, copy }) => {
    expect(() => check(original, copy)).not.toThrow()
  })
})
