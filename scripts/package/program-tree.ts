// The files of a self-contained installation: those of `npm pack`, the Node runtime, a launcher and the licences.
import { cpSync, globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { shellSettings } from '../../src/cli/allocator.js'
import { bundledLicences, licenceOf, licencesFile, manifestOf } from '../build/licences.ts'
import { releaseInfo } from '../build/release-info.js'

// Where memory cannot be made executable, Node ends with SIGTRAP (status 133) before it runs any of our code. So under
// systemd, which sets INVOCATION_ID, the launcher tries Node first and explains that failure
const launcher = `#!/bin/sh
home=$(dirname "$(readlink -f "$0")")
if [ -n "$INVOCATION_ID" ] && { "$home/node" -e 0; [ $? = 133 ]; } </dev/null >/dev/null 2>&1; then
  echo 'promhive: Node cannot start. Remove MemoryDenyWriteExecute=true from the systemd unit: Node compiles code while it runs.' >&2
  exit 2
fi
${shellSettings}
exec "$home/node" "$home/src/cli/promhive.js" "$@"
`

/** @param node the path of bin/node in a distribution of Node. */
export function writeProgramTree(root: string, node: string, tree: string): void {
  const manifest = manifestOf(root)
  for (const path of globSync(manifest.files!, { cwd: root }))
    cpSync(join(root, path), join(tree, path), { recursive: true })
  writeFileSync(join(tree, 'package.json'), JSON.stringify({ ...manifest, promhive: releaseInfo(root) }, null, 2))
  cpSync(node, join(tree, 'node'))
  writeFileSync(join(tree, 'promhive'), launcher, { mode: 0o755 })
  writeFileSync(join(tree, licencesFile), `${licenceOf(join(node, '../..'))}\n${bundledLicences(root)}`)
}
