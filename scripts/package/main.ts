// `npm run package`: a tarball and a Debian package for Linux on this machine's processor. Both include Node and NATS.
import { Command } from 'commander'
import { execFileSync, spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildInfo } from '../../src/server/prometheus/build-info.ts'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { writeDebianPackage } from './debian.ts'
import { includeNatsServer } from './nats-server.ts'
import { canRunPackagedNode, packagedNode } from './node.ts'
import { writeProgramTree } from './program-tree.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const command: Command = new Command('npm run package --')
  .option('--output <directory>', 'where to write the packages', 'dist-packages')
  .option('--nats-server <file>', 'the program to include, default one that Go builds')
  .option('--quick', 'for tests: use an up-to-date dist/ as it is, and compress little', false)
const { output, quick, natsServer } = command.parse().opts<{ output: string; quick: boolean; natsServer?: string }>()

if (!canRunPackagedNode()) command.error('Packages are built on Linux with glibc, on x64 or arm64.')
const node = packagedNode(root) ?? command.error('The Node for the packages cannot be installed.')

// Build with the Node that the packages include, because cached compiled code works only in the Node that made it
if (!quick || !isBuilt(root)) execFileSync(node, [join(root, 'scripts/build/main.js')], { stdio: 'inherit' })

const { version } = buildInfo
const architecture = process.arch === 'x64' ? 'amd64' : 'arm64'
const name = `promhive-${version}.linux-${architecture}`
const stage = mkdtempSync(join(tmpdir(), 'promhive-package-'))

/** Lines for `sha256sum --check`. */
const checksums: string[] = []

function writeWithChecksum(file: string, write: (path: string) => unknown): void {
  const path = resolve(output, file)
  write(path)

  const checksum = `${hash('sha256', readFileSync(path))}  ${file}\n`
  checksums.push(checksum)
  writeFileSync(`${path}.sha256`, checksum)
  console.log(path)
}

try {
  mkdirSync(output, { recursive: true })
  const tree = join(stage, name)
  writeProgramTree(root, node, tree)
  if (!(await includeNatsServer(tree, natsServer)))
    console.error(
      'The packages have no nats-server, so a hive needs one on the PATH. To include it, install Go or give --nats-server.',
    )

  const tarFlags = [
    '--sort=name',
    '--owner=0',
    '--group=0',
    '--mode=u+w,go=rX',
    `--use-compress-program=gzip -${quick ? 1 : 6}`,
  ]
  writeWithChecksum(`${name}.tar.gz`, (path) => execFileSync('tar', [...tarFlags, '-cf', path, '-C', stage, name]))

  if (spawnSync('dpkg-deb', ['--version']).status !== 0)
    console.error('No Debian package is built, because dpkg-deb is not installed.')
  else
    writeWithChecksum(`promhive_${version}_${architecture}.deb`, (path) =>
      writeDebianPackage(tree, join(stage, 'debian'), path, {
        version,
        architecture,
        compression: quick ? 'none' : 'xz',
      }),
    )

  writeFileSync(resolve(output, 'sha256sums.txt'), checksums.join(''))
} finally {
  rmSync(stage, { recursive: true, force: true })
}
