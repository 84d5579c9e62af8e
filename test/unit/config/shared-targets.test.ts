// The nodes of a hive exchange the targets that `promhive add` has written.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { targetContext } from '../../../src/cli/add/context.ts'
import { findInstallation } from '../../../src/cli/init/installation.ts'
import { TargetFiles } from '../../../src/server/targets/target-files.ts'
import { SharedTargets } from '../../../src/config/node/shared-targets.ts'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'
import { ServerHome } from '../../support/server.ts'

function directoryWith(files: Record<string, string>): string {
  const home = new ServerHome({ config: '', files })
  onTestFinished(() => home.remove())
  mkdirSync(join(home.path, 'targets/machines'), { recursive: true })
  return home.path
}

describe('targets of promhive add', () => {
  const path = 'targets/machines/db.yml'

  function nodeWith(text: string | null, modifiedSeconds = 1) {
    const root = directoryWith(text === null ? {} : { [path]: text })
    const file = join(root, path)
    if (text !== null) utimesSync(file, modifiedSeconds, modifiedSeconds)
    return { root, file, targets: new SharedTargets(root) }
  }

  /** Returns the text that both nodes have afterwards. */
  function exchange(a: ReturnType<typeof nodeWith>, b: typeof a): string | null {
    a.targets.merge(b.targets.scan())
    b.targets.merge(a.targets.scan())
    expect(a.targets.digest).toBe(b.targets.digest)
    return existsSync(b.file) ? readFileSync(b.file, 'utf8') : null
  }

  it('reach a node with an empty directory', () => expect(exchange(nodeWith('db'), nodeWith(null))).toBe('db'))
  it('take the newer version', () => expect(exchange(nodeWith('old', 1), nodeWith('new', 2))).toBe('new'))
  it('agree on versions of the same time', () => expect(exchange(nodeWith('a'), nodeWith('b'))).toBe('b'))

  it('stay removed when a node returns, until they are added again', async () => {
    const remover = nodeWith('db', 1)
    remover.targets.mark('first')
    const files = await TargetFiles.open(
      targetContext(findInstallation(remover.root, nodeConfigFiles, 'config.file'), nodeConfigFiles, 'write'),
    )
    files.remove(remover.file)

    expect(exchange(remover, nodeWith('db', 2))).toBe(null)
    expect(exchange(nodeWith('again', Date.now() / 1000 + 1), remover)).toBe('again')
  })

  it('include checks, which reach a node without their directory, and do not differ for an older node', () => {
    const withCheck = new SharedTargets(directoryWith({ 'targets/checks/db.yml': 'check' }))
    const { root, targets } = nodeWith(null)
    withCheck.scan()
    targets.scan()
    expect(withCheck.digest).toBe(targets.digest)
    expect(withCheck.checksDigest).not.toBe(targets.checksDigest)

    targets.merge(withCheck.scan())
    expect(readFileSync(join(root, 'targets/checks/db.yml'), 'utf8')).toBe('check')
    expect(withCheck.checksDigest).toBe(targets.checksDigest)
  })

  it('are not removed with their directory', () => {
    const emptied = nodeWith('db')
    emptied.targets.scan()
    rmSync(join(emptied.root, 'targets'), { recursive: true })
    expect(nodeWith('db').targets.merge(emptied.targets.scan())).toEqual([])
  })

  it.each(['rules.yml', 'targets/machines/../../rules.yml', 'targets/machines/.shared'])('cannot be %s', (other) => {
    const { root, targets } = nodeWith(null)
    targets.merge([{ path: other, modifiedMs: 1, base64: '' }])
    expect(readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()).toEqual([
      'prometheus.yml',
      'targets',
      'targets/machines',
    ])
  })
})
