// What the functions of this folder need from their caller, which is a command or the server.
import type { ConfigSource } from '../../config/config-files.ts'
import type { KnownRuleFiles } from '../../config/rule-files.ts'
import { takeSlices, type SliceClock } from '../../core/base/slices.ts'
import type { Steps } from '../../core/base/steps.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import type { Http } from '../../core/ports/http.ts'
import type { Random } from '../../core/ports/random.ts'
import type { CheckPorts } from '../../ingest/checks/run.ts'

/** Enough to list and to remove targets. */
export type FilesContext = Readonly<{
  /** The absolute path of prometheus.yml. The folders of added targets are beside it. */
  configFile: string
  /** Its `env` has the variables of the server. */
  source: ConfigSource
  /** The name of a node with external NATS servers. Other nodes write their name beside the files that they share. */
  externalNodeName: string | null
  /** The group that must be able to read a secret which root writes. Default: the owner of the folder reads it. */
  serverGroupId?: () => number
  /** With this, a file of targets that is invalid or unreadable is skipped. Without it, such a file is an error. */
  onSkippedFile?: (problem: string) => void
  /** With this, a file that is read again is parsed again only if it has changed. A server saves the memory instead. */
  parsed?: ParsedFiles
  ports: Readonly<{ clock: SliceClock }>
}>

export type ParsedFiles = {
  ruleFiles: KnownRuleFiles
  /** By path. */
  readonly targetFiles: Map<string, Readonly<{ bytes: Uint8Array; groups: TargetGroup[] }>>
}

export type TargetContext = FilesContext &
  Readonly<{
    /** The server's --query.lookback-delta. */
    lookbackMs: number
    ports: Readonly<{ http: Http; random: Random; checks: Omit<CheckPorts, 'readSecretFile'> }>
  }>

/** Lets a server do its other work in between. */
export async function inSlices<T>(steps: Steps<T>, { ports }: FilesContext): Promise<T> {
  return (await takeSlices(steps, ports.clock))!.value
}
