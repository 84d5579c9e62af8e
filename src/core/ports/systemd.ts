/**
 * The service manager of a machine. Units have their full names, such as `promhive.service`. A failure is a
 * PromhiveError UNAVAILABLE with systemd's own message. Adapters: node/systemd.ts, and test/support/host/systemd.ts.
 */
export interface Systemd {
  /** False in most containers. The other methods then fail. */
  isBooted(): boolean
  /** As `systemctl show` prints them, with a line for each value of a repeated setting. */
  properties(unit: string): Promise<Readonly<Record<string, string>>>
  /** The text of the unit's file, followed by its drop-ins. */
  unitText(unit: string): Promise<string>
  /** The main processes of all running services, or of this one. */
  mainProcesses(unit?: string): Promise<MainProcess[]>
  /** The variables that every service gets, including those of DefaultEnvironment=. */
  defaultEnvironment(): Promise<Readonly<Record<string, string>>>
  /** The last lines of the unit's journal; '' if it cannot be read. */
  log(unit: string, lines: number): Promise<string>

  /** Also starts units that have failed too often. One that cannot start does not hold back the others. */
  start(units: readonly string[]): Promise<void>
  /** Resolves when the main process has ended. Does nothing if the unit does not run or exist. */
  stop(unit: string): Promise<void>
  restart(unit: string, verb?: 'restart' | 'try-restart' | 'reload-or-restart'): Promise<void>
  /** Decides whether the units start with the machine. */
  setEnabled(units: readonly string[], isEnabled: boolean): Promise<void>
  /** Applies changes of unit files and drop-ins. */
  reloadUnits(): Promise<void>
}

export type Account = Readonly<{ uid: number; gid: number; groups: number[] }>

export type MainProcess = Readonly<{
  unit: string
  executable: string
  /** Without the program's name. */
  argv: readonly string[]
  workingDirectory: string
  environment: Readonly<Record<string, string>>
  account: Account
}>

export const isRunning = async (systemd: Systemd, unit: string): Promise<boolean> =>
  (await systemd.properties(unit))['SubState'] === 'running'
