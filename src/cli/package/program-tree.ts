// The files of a self-contained installation: those of `npm pack`, the Node runtime, a launcher and the licences.
import { cpSync, existsSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { releaseInfo } from '../build/release-info.js'

type Manifest = Readonly<{
  name: string
  version: string
  license?: string
  files?: string[]
  dependencies?: object
  inlinedDependencies?: object
}>

const manifestOf = (directory: string): Manifest => JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest

// Where memory cannot be made executable, Node ends with SIGTRAP (133) before it runs any of our code. systemd sets INVOCATION_ID
const launcher = `#!/bin/sh
home=$(dirname "$(readlink -f "$0")")
if [ -n "$INVOCATION_ID" ] && { "$home/node" -e 0; [ $? = 133 ]; } </dev/null >/dev/null 2>&1; then
  echo 'promhive: Node cannot start. Remove MemoryDenyWriteExecute=true from the systemd unit: Node compiles code while it runs.' >&2
  exit 2
fi
exec "$home/node" "$home/src/cli/promhive.js" "$@"
`

/** @param node the path of bin/node in a distribution of Node. */
export function writeProgramTree(root: string, node: string, tree: string): void {
  const manifest = manifestOf(root)
  for (const path of globSync([...manifest.files!, 'LICENSE', 'README.md', 'CHANGELOG.md', 'SECURITY.md', 'docs'], { cwd: root }))
    cpSync(join(root, path), join(tree, path), { recursive: true })
  writeFileSync(join(tree, 'package.json'), JSON.stringify({ ...manifest, promhive: releaseInfo(root) }, null, 2))
  cpSync(node, join(tree, 'node'))
  writeFileSync(join(tree, 'promhive'), launcher, { mode: 0o755 })
  writeFileSync(join(tree, 'THIRD-PARTY-LICENSES'), [join(node, '../..'), ...bundledPackages(root)].map(licenceOf).join('\n'))
}

/** The directories of the inlined dependencies, and of all that these depend on. */
function bundledPackages(root: string): string[] {
  const found = new Set([root])
  for (const directory of found) {
    const { dependencies, inlinedDependencies } = manifestOf(directory)
    const { resolve } = createRequire(join(directory, 'package.json'))
    for (const name of Object.keys((directory === root ? inlinedDependencies : dependencies) ?? {})) {
      const parent = resolve.paths(`${name}/`)!.find((path) => existsSync(join(path, name)))
      if (parent !== undefined) found.add(join(parent, name))
    }
  }
  return [...found].slice(1).sort()
}

function licenceOf(directory: string): string {
  const { name, version, license = 'see below' } = manifestOf(directory)
  const files = readdirSync(directory, { withFileTypes: true }).filter((one) => one.isFile() && /^(licen[cs]e|notice)/i.test(one.name))
  return [`==> ${name} ${version}: ${license}\n`, ...files.map((file) => readFileSync(join(directory, file.name), 'utf8'))].join('\n')
}
