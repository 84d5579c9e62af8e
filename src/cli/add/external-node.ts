// A node with external NATS servers shares no target files, and so leaves no marker with its name in their directory.
// `promhive add` takes the name from the flags with which the directory's server starts.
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

/** Null unless the flags have --cluster.nats. The default name lacks its port, which `__promhive_node__` may omit. */
export function externalNodeName(directory: string, io: ToolIo): string | null {
  const words =
    directory === serviceDirectory
      ? splitWords(serviceEnvironment(io).variables.get('ARGS') ?? '')
      : flagsIn(unlessAbsent(() => readFileSync(join(directory, startFile), 'utf8')) ?? '')

  if (!findFlagValue(words, 'cluster.nats')) return null
  return findFlagValue(words, 'cluster.name') || hostname()
}
