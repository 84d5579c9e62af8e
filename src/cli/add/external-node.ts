// Finds this machine's node name for `promhive add`, in a hive with external NATS servers. Other nodes write their name
// to a marker file beside the target files that they share. A node with external NATS shares no files and writes no
// marker, so its name is taken from the server's flags.
import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { findFlagValue } from '../../config/flag-parser.ts'
import { unlessAbsent } from '../../core/base/file-errors.ts'
import { splitWords } from '../init/systemd-words.ts'
import { serviceEnvironment } from '../init/service-environment.ts'
import { serviceDirectory } from '../init/setup.ts'
import { flagsIn, startFile } from '../init/start-file.ts'
import type { ToolIo } from '../tool/tool-io.ts'

/**
 * Null unless the flags have --cluster.nats. A node's default name is `host:port`. This returns only the host then,
 * which the label `__promhive_node__` accepts too.
 */
export function externalNodeName(directory: string, io: ToolIo): string | null {
  const flags = readServerFlags(directory, io)
  if (!findFlagValue(flags, 'cluster.nats')) return null
  return findFlagValue(flags, 'cluster.name') || hostname()
}

/** The systemd service has its flags in the variable ARGS. `promhive start` reads them from a file in its directory. */
function readServerFlags(directory: string, io: ToolIo): readonly string[] {
  if (directory === serviceDirectory) return splitWords(serviceEnvironment(io).variables.get('ARGS') ?? '')
  const text = unlessAbsent(() => readFileSync(join(directory, startFile), 'utf8'))
  return flagsIn(text ?? '')
}
