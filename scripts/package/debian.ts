// The Debian package. It has no file in /etc/promhive, so an upgrade never touches the configuration or asks about it.
import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export type DebianOptions = Readonly<{ version: string; architecture: string; compression: 'xz' | 'none' }>

const launcher = `#!/bin/sh
# Otherwise, root would store compiled code among the files of the package
export PROMHIVE_KEEP_CODE_WHEN=never
exec /usr/lib/promhive/promhive "$@"
`

// Debian sorts a pre-release before its release only if it is written with a tilde, as in 1.0.0~rc.1
const control = ({ version, architecture }: DebianOptions, sizeKib: number): string => `Package: promhive
Version: ${version.replace('-', '~')}
Architecture: ${architecture}
Maintainer: The Promhive authors
Installed-Size: ${sizeKib}
Depends: libc6 (>= 2.28), libstdc++6, libatomic1, ca-certificates, passwd, procps
Recommends: iputils-ping
Suggests: prometheus-node-exporter, prometheus-blackbox-exporter
Section: net
Priority: optional
Description: monitoring server that is compatible with Prometheus
 Prometheus, Alertmanager and Pushgateway as one program, with dashboards.
 To set it up, run "promhive init --service".
`

/** @param tree from `writeProgramTree`. It is moved into `stage`, a new directory. */
export function writeDebianPackage(tree: string, stage: string, file: string, options: DebianOptions): void {
  const prepared = (path: string): string => {
    mkdirSync(dirname(join(stage, path)), { recursive: true })
    return join(stage, path)
  }
  const shell = (command: string): string => execFileSync('sh', ['-c', command], { cwd: stage, encoding: 'utf8' })
  cpSync(join(tree, 'examples/promhive-init.service'), prepared('usr/lib/systemd/system/promhive.service'))
  const licences = ['LICENSE', 'THIRD-PARTY-LICENSES'].map((name) => readFileSync(join(tree, name), 'utf8'))
  writeFileSync(prepared('usr/share/doc/promhive/copyright'), licences.join('\n'))
  // The tree's own Node may be for another processor
  const completion = execFileSync(process.execPath, [join(tree, 'src/cli/promhive.js'), 'completion', 'bash'], {
    env: { ...process.env, PROMHIVE_KEEP_CODE_WHEN: 'never' },
  })
  writeFileSync(prepared('usr/share/bash-completion/completions/promhive'), completion)
  writeFileSync(prepared('usr/bin/promhive'), launcher, { mode: 0o755 })
  renameSync(tree, prepared('usr/lib/promhive'))
  mkdirSync(prepared('etc/promhive'))
  for (const script of ['postinst', 'prerm', 'postrm']) {
    const path = prepared(`DEBIAN/${script}`)
    cpSync(new URL(`debian/${script}`, import.meta.url), path)
    chmodSync(path, 0o755)
  }
  writeFileSync(prepared('DEBIAN/control'), control(options, parseInt(shell('du -sk usr'))))
  shell('find usr -type f -exec md5sum {} + > DEBIAN/md5sums && chmod -R u+w,go=rX .')
  execFileSync('dpkg-deb', ['--root-owner-group', `-Z${options.compression}`, '--build', stage, file])
}
