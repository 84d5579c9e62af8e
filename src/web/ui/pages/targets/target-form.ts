// The fields of the form that adds or changes a target, and the requests that it sends.
import {
  addedTargetsPath,
  type AddedKind,
  type AddedTarget,
  type SavedTargets,
  type TargetSettings,
  type TargetTrial,
} from '../../../../../protocols/http/targets/added-targets.ts'
import { noTeam, settingsByKind } from '../../../../../protocols/http/targets/target-settings.ts'
import { formOf, type Envelope, type Parameters } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'
import { normalDuration } from '../../time/typed-duration.ts'

export type Fields = Required<TargetSettings>
export type Option = Exclude<keyof Fields, 'target'>

export const emptyFields: Fields = {
  target: '',
  name: '',
  job: '',
  keyword: '',
  status: '',
  insecure: false,
  every: '',
  schedule: '',
  timezone: '',
  grace: '',
  machine: '',
  team: '',
  behind: '',
  downAfter: '',
  interval: '',
  timeout: '',
  severity: '',
  slowAbove: '',
  objective: '',
  diskPercent: '',
  memoryPercent: '',
  cpuPercent: '',
}

/** The kind of what has been typed. A machine has the same fields as an exporter. */
function kindOf({ target, keyword, status }: Fields): Exclude<AddedKind, 'machine'> {
  const text = target.trim().toLowerCase()
  const scheme = (['tcp', 'tls', 'ping', 'cron'] as const).find((kind) => text.startsWith(`${kind}://`))
  if (scheme !== undefined) return scheme

  // With a keyword or a status, even the URL of an exporter is checked as a page
  const isExporter = /\/metrics\/?$/.test(text) && keyword === '' && status === ''
  return /^https?:\/\//.test(text) && !isExporter ? 'site' : 'exporter'
}

const optionsByKind: Readonly<Record<ReturnType<typeof kindOf>, readonly Option[]>> = {
  exporter: ['name', 'job'],
  site: ['keyword', 'status', 'name', 'insecure'],
  tcp: ['name', 'job'],
  tls: ['name', 'job', 'insecure'],
  ping: ['name', 'job'],
  cron: ['every', 'schedule', 'timezone', 'grace', 'name', 'job'],
}

/** The options that say what is checked. */
export const optionsFor = (fields: Fields): readonly Option[] => optionsByKind[kindOf(fields)]

/** The options that say when and how it alerts. */
export const alertOptionsFor = (fields: Fields): readonly Option[] => [
  'team',
  'machine',
  ...settingsByKind[kindOf(fields)],
]

const durationOptions: readonly Option[] = ['every', 'grace', 'downAfter', 'interval', 'timeout', 'slowAbove']

/** Leaves out what was typed into fields that the form no longer shows. */
export function settingsOf(fields: Fields): TargetSettings {
  const options = [...optionsFor(fields), ...alertOptionsFor(fields)].map((option) => {
    const value = fields[option]
    if (durationOptions.includes(option)) return [option, normalDuration(String(value))] as const
    // Spaces may be a part of a keyword
    return [option, typeof value === 'string' && option !== 'keyword' ? value.trim() : value] as const
  })
  return { target: fields.target.trim(), ...Object.fromEntries(options) }
}

export const filledOptions = ({ target: _, ...options }: TargetSettings): Partial<Fields> =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== '' && value !== false))

async function send<T>(method: 'POST' | 'PUT' | 'DELETE', path: string, parameters: Parameters, body?: TargetSettings) {
  return (await sendChange<Envelope<T>>(method, `${path}?${formOf(parameters).toString()}`, body)).data
}

/** @param old the target that is being changed, whose login the server then uses. */
export const tryTarget = (settings: TargetSettings, old: AddedTarget | null) =>
  send<TargetTrial>('POST', `${addedTargetsPath}/try`, old === null ? {} : { id: old.id }, settings)

/** A target that has failed its trial is saved even if it is still down. */
const forceAfter = ({ problem }: TargetTrial): string => String(problem !== null)

export const addTarget = (settings: TargetSettings, trial: TargetTrial) =>
  send<SavedTargets>('POST', addedTargetsPath, { force: forceAfter(trial) }, settings)

export function changeTarget(
  { id, version }: AddedTarget,
  settings: TargetSettings,
  trial: TargetTrial,
  { renewsToken }: Readonly<{ renewsToken: boolean }>,
) {
  const parameters = { id, version, force: forceAfter(trial), renew_token: String(renewsToken) }
  // The form shows the present team, so an empty field takes it away
  return send<SavedTargets>('PUT', addedTargetsPath, parameters, { ...settings, team: settings.team || noTeam })
}

export const removeTarget = ({ id, version }: AddedTarget) =>
  send<AddedTarget>('DELETE', addedTargetsPath, { id, version })
