// Finds this machine's node name for `promhive add`, in a hive with external NATS servers. Such a node shares no target
// files, and so writes no marker file with its name beside them. The name is taken from the server's flags instead.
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
  const words =
    directory === serviceDirectory
      ? splitWords(serviceEnvironment(io).variables.get('ARGS') ?? '')
      : flagsIn(unlessAbsent(() => readFileSync(join(directory, startFile), 'utf8')) ?? '')

  if (!findFlagValue(words, 'cluster.nats')) return null
  return findFlagValue(words, 'cluster.name') || hostname()
}
