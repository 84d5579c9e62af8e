// A systemd for quick tests. It reads real unit files and drop-ins below a temporary root, but only when the real one
// would, and runs a function of the test in place of each service's program.
import { existsSync, globSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { messageOf, PromhiveError } from '../../../src/core/base/errors.ts'
import { serviceArguments } from '../../../src/cli/init/service-arguments.ts'
import { readAssignments } from '../../../src/core/ports/node/systemd.ts'
import type { Account, MainProcess, Systemd } from '../../../src/core/ports/systemd.ts'

type Stop = () => Promise<void> | void
/** Starts a service, and returns the function that stops it. If it throws, the unit has failed. */
export type ServiceProgram = (process: MainProcess) => Promise<Stop> | Stop
type Settings = Readonly<Record<string, string>>

export const ownAccount: Account = { uid: process.getuid!(), gid: process.getgid!(), groups: [] }

export class FakeSystemd implements Systemd {
  /** By unit. */
  readonly programs = new Map<string, ServiceProgram>()
  /** What DefaultEnvironment= sets. */
  readonly defaultVariables: Record<string, string> = {}
  /** Of the path units that were started. Nothing triggers them. */
  readonly watchedPaths = new Set<string>()
  readonly #root: string
  readonly #units = new Map<string, Settings>()
  readonly #enabled = new Set<string>()
  readonly #running = new Map<string, Readonly<{ process: MainProcess; stop: Stop; invocation: number }>>()
  readonly #failures = new Map<string, string>()
  #invocations = 0

  constructor(root: string) {
    this.#root = root
  }

  get running(): string[] {
    return [...this.#running.keys()].sort()
  }

  get enabled(): string[] {
    return [...this.#enabled].sort()
  }

  isBooted(): boolean {
    return true
  }

  async properties(unit: string): Promise<Settings> {
    const running = this.#running.get(unit)
    return {
      ...this.#units.get(unit),
      LoadState: this.#units.has(unit) ? 'loaded' : 'not-found',
      UnitFileState: this.#enabled.has(unit) ? 'enabled' : 'disabled',
      ActiveState: running ? 'active' : this.#failures.has(unit) ? 'failed' : 'inactive',
      SubState: running ? 'running' : 'dead',
      InvocationID: String(running?.invocation ?? ''),
    }
  }

  async unitText(unit: string): Promise<string> {
    const path = `${this.#root}/etc/systemd/system/${unit}`
    return [path, ...globSync(`${path}.d/*.conf`).sort()].map((file) => readFileSync(file, 'utf8')).join('\n')
  }

  async mainProcesses(unit?: string): Promise<MainProcess[]> {
    const all = Array.from(this.#running.values(), ({ process }) => process)
    return all.filter((process) => unit === undefined || process.unit === unit)
  }

  async defaultEnvironment(): Promise<Settings> {
    return this.defaultVariables
  }

  async log(unit: string): Promise<string> {
    return this.#failures.get(unit) ?? ''
  }

  async start(units: readonly string[]): Promise<void> {
    const refusals: string[] = []
    for (const unit of units.filter((one) => !this.#running.has(one))) {
      const settings = this.#units.get(unit)
      if (settings === undefined) refusals.push(`Unit ${unit} not found.`)
      else if (!this.#assertionsHold(settings)) refusals.push(`Assertion failed on job for ${unit}.`)
      else if (unit.endsWith('.path')) this.watchedPaths.add(settings['PathExists']!)
      else await this.#execute(unit, settings)
    }
    if (refusals.length > 0) throw new PromhiveError('UNAVAILABLE', refusals.join('\n'))
  }

  async stop(unit: string): Promise<void> {
    await this.#running.get(unit)?.stop()
    this.#running.delete(unit)
  }

  async restart(unit: string, verb = 'restart'): Promise<void> {
    if (verb === 'try-restart' && !this.#running.has(unit)) return
    await this.stop(unit)
    await this.start([unit])
  }

  async setEnabled(units: readonly string[], isEnabled: boolean): Promise<void> {
    for (const unit of units) {
      await this.reloadUnits()
      if (!this.#units.has(unit)) throw new PromhiveError('UNAVAILABLE', `Unit file ${unit} does not exist.`)
      if (isEnabled) this.#enabled.add(unit)
      else this.#enabled.delete(unit)
    }
  }

  async reloadUnits(): Promise<void> {
    this.#units.clear()
    for (const path of globSync(`${this.#root}/etc/systemd/system/*.{service,path}`)) {
      const lines = (await this.unitText(basename(path))).split('\n')
      this.#units.set(basename(path), readAssignments(lines.filter((line) => !line.startsWith('#'))))
    }
  }

  async shutDown(): Promise<void> {
    for (const unit of this.running) await this.stop(unit)
  }

  async reboot(): Promise<void> {
    await this.shutDown()
    await this.reloadUnits()
    // A unit that cannot start does not end a boot
    await this.start(this.enabled).catch(() => {})
  }

  /** The shipped unit names its files without the temporary root. */
  #below(path: string): string {
    return path.startsWith(this.#root) ? path : this.#root + path
  }

  #assertionsHold({ AssertPathExists }: Settings): boolean {
    const links = this.enabled.map((unit) => `/etc/systemd/system/multi-user.target.wants/${unit}`)
    const exists = (path: string): boolean => links.includes(path) || existsSync(this.#below(path))
    return (AssertPathExists?.split('\n') ?? []).every(
      (value) => exists(value.replace(/^!/, '')) !== value.startsWith('!'),
    )
  }

  /** As with Type=simple, the start succeeds even if the program fails. */
  async #execute(unit: string, { ExecStart = '' }: Settings): Promise<void> {
    const expand = (word: string): string[] =>
      word === '$ARGS' ? (serviceArguments({ readFile: (path) => readFileSync(this.#below(path)) }) ?? []) : [word]
    const [executable = '', ...argv] = ExecStart.split('\n').at(-1)!.split(' ').flatMap(expand)
    const process = { unit, executable, argv, workingDirectory: this.#root, environment: {}, account: ownAccount }
    try {
      const stop = await this.programs.get(unit)!(process)
      this.#running.set(unit, { process, stop, invocation: ++this.#invocations })
      this.#failures.delete(unit)
    } catch (thrown) {
      this.#failures.set(unit, messageOf(thrown))
    }
  }
}
