// The fields of the target dialog that depend on the kind of target. Most people need none, so they are folded away.
import { useState } from 'preact/hooks'
import type { AddedTarget } from '../../../../../protocols/http/targets/added-targets.ts'
import { flagOf, noMachine, severities } from '../../../../../protocols/http/targets/target-settings.ts'
import { Choice } from '../../design/choices.tsx'
import { Summary } from '../../design/disclosure.tsx'
import styles from './added-targets.module.css'
import { alertOptionsFor, optionsFor, type Fields, type Option } from './target-form.ts'

const optionTexts: Readonly<Record<Option, Readonly<{ label: string; placeholder?: string }>>> = {
  name: { label: 'Name on pages and in notifications' },
  job: { label: 'Label "job"' },
  keyword: { label: 'Text that the page must contain' },
  status: { label: 'Expected status', placeholder: '2xx, or such as 200,401' },
  insecure: { label: 'Accept any certificate' },
  every: { label: 'Runs every', placeholder: 'such as 1d or 30m' },
  schedule: { label: 'Or at the times in its crontab', placeholder: 'such as 0 4 * * 1-5' },
  timezone: { label: 'Time zone', placeholder: "the server's, or such as Europe/Berlin" },
  grace: { label: 'May be late by', placeholder: 'from 1m to 2h, by how often it runs' },
  team: { label: 'Team that gets its alerts', placeholder: 'none, or such as shop' },
  machine: { label: 'Belongs to the machine', placeholder: 'the one with the same host' },
  behind: { label: 'Is behind', placeholder: 'a machine or target, such as a router' },
  downAfter: { label: 'Pages after failing for', placeholder: 'as all targets, or such as 2m' },
  interval: { label: 'Interval', placeholder: 'as its job, or such as 1m' },
  timeout: { label: 'Timeout', placeholder: 'as its job, or such as 5s' },
  severity: { label: 'Severity of a failure' },
  slowAbove: { label: 'Is slow above', placeholder: 'such as 500ms' },
  objective: { label: 'Objective for 30 days, in %', placeholder: 'such as 99.9' },
  diskPercent: { label: 'Disks may be full to, in %' },
  memoryPercent: { label: 'Memory may be full to, in %' },
  cpuPercent: { label: 'CPUs may be busy to, in %' },
}

/** A cron job needs one of these. */
const timingOptions: readonly Option[] = ['every', 'schedule']

/** Phones would otherwise correct addresses as if they were words. */
export const verbatim = { autocomplete: 'off', autocapitalize: 'off', spellcheck: false } as const

type Props = Readonly<{ fields: Fields; change: (changed: Partial<Fields>) => void; old: AddedTarget | null }>

export function TargetOptions(props: Props) {
  const { fields } = props
  const options = optionsFor(fields)
  const optional = options.filter((option) => !timingOptions.includes(option))
  const [beginsOpen] = useState(optional.some((option) => Boolean(fields[option])))

  const alertOptions = alertOptionsFor(fields)
  const given = alertOptions.filter((option) => fields[option] !== '')
  const givenText = given.map((option) => `${flagOf(option)} ${fields[option]}`).join(', ')

  const fieldOf = (option: Option) => <OptionField key={option} option={option} {...props} />
  return (
    <>
      {options.filter((option) => timingOptions.includes(option)).map(fieldOf)}
      <details class={styles.options} open={beginsOpen}>
        <Summary>
          Options: {optional.map((option) => (option === 'insecure' ? 'certificate' : option)).join(', ')}
        </Summary>
        {optional.map(fieldOf)}
      </details>
      <details class={styles.options}>
        <Summary>When it alerts: {givenText || 'the defaults'}</Summary>
        {alertOptions.map(fieldOf)}
      </details>
    </>
  )
}

function OptionField({ option, fields, change, old }: Props & Readonly<{ option: Option }>) {
  const { label, placeholder } = optionTexts[option]
  if (option === 'insecure')
    return (
      <label>
        <input type="checkbox" checked={fields.insecure} onChange={() => change({ insecure: !fields.insecure })} />
        {label}
      </label>
    )

  if (option === 'severity')
    return (
      <label>
        {label}
        <Choice
          value={fields.severity}
          choose={(severity) => change({ severity })}
          options={[['', 'default'], ...severities]}
        />
      </label>
    )

  // A change keeps the machine unless another one is typed
  const keptMachine = option === 'machine' && old !== null ? (old.machine ?? noMachine) : null
  return (
    <label>
      {label}
      <input
        required={option === 'every' && fields.schedule === ''}
        placeholder={keptMachine ?? placeholder}
        {...verbatim}
        value={fields[option]}
        onInput={(event) => change({ [option]: event.currentTarget.value })}
      />
    </label>
  )
}
