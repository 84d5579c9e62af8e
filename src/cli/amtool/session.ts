// The context that all commands of `promhive amtool` share. main.ts builds it from the global flags.
import type { MatcherMode } from '../../alerting/alertmanager/matching/matchers.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import type { Client } from './client.ts'
import type { printerOf } from './format.ts'
import type { FileEnvironment } from '../tool/expand-env-option.ts'

/** What a command works with. Commands throw PromhiveError, whose message is shown to the user. */
export type Session = Readonly<{
  /** Returns a client for the server. Throws if no server was given. */
  client: () => Client
  /** Whether a server was given. */
  hasServer: boolean
  printer: ReturnType<typeof printerOf>
  /** The syntax of matchers, which --enable-feature selects. */
  mode: MatcherMode
  /** Gives the environment variables to expand in a configuration file, with --config.expand-env. */
  envOf?: FileEnvironment
  nowMs: () => number
  io: ToolIo
}>
