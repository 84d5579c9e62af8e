// The fields of the form that adds or changes a target, and the requests that it sends.
import {
  addedTargetsPath,
  type AddedTarget,
  type SavedTargets,
  type TargetSettings,
  type TargetTrial,
} from '../../../../../protocols/http/targets/added-targets.ts'
import { formOf, type Envelope, type Parameters } from '../../server/api.ts'
import { sendChange } from '../../server/changes.ts'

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
  grace: '',
}

/** The options that the form offers for what has been typed. */
export function optionsFor({ target, keyword, status }: Fields): readonly Option[] {
  const text = target.trim().toLowerCase()
  if (text.startsWith('cron://')) return ['every', 'grace', 'name', 'job']
  if (text.startsWith('tls://')) return ['name', 'job', 'insecure']

  // With a keyword or a status, even the URL of an exporter is checked as a page
  const isExporter = /\/metrics\/?$/.test(text) && keyword === '' && status === ''
  return /^https?:\/\//.test(text) && !isExporter ? ['keyword', 'status', 'name', 'insecure'] : ['name', 'job']
}

/** Leaves out what was typed into fields that the form no longer shows. */
export function settingsOf(fields: Fields): TargetSettings {
  const options = optionsFor(fields).map((option) => {
    const value = fields[option]
    // Spaces may be a part of a keyword
    return [option, typeof value === 'string' && option !== 'keyword' ? value.trim() : value] as const
  })
  return { target: fields.target.trim(), ...Object.fromEntries(options) }
}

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
  return send<SavedTargets>('PUT', addedTargetsPath, parameters, settings)
}

export const removeTarget = ({ id, version }: AddedTarget) =>
  send<AddedTarget>('DELETE', addedTargetsPath, { id, version })
