// Names the flag that a feature needs, to users who would have the right to use it.
import { manualLink } from '../../../../protocols/http/manual.ts'
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import { may } from '../server/caller.ts'
import { useFlags } from '../server/flags.ts'
import { isTrial } from '../navigation/address.ts'

/** For each feature, the flag that enables it and the right that using it needs. */
const features = {
  'Editing dashboards': ['web.enable-dashboard-editing', 'edit'],
  'Adding targets in the browser': ['web.enable-target-editing', 'admin'],
  'Saving rules': ['web.enable-config-api', 'configure'],
  'Saving routes': ['web.enable-config-api', 'configure'],
  'Dismissing blind spots': ['web.enable-silences', 'silence'],
  'Marking maintenance': ['web.enable-silences', 'silence'],
  'Testing receivers': ['web.enable-silences', 'admin'],
} as const

export function SwitchedOff({ feature }: { feature: keyof typeof features }) {
  const flags = useFlags()
  const [flag, right] = features[feature]
  // A trial is a temporary run beside a Prometheus, and shows no such hints
  if (isTrial || flags === null || flags[flag] === 'true' || !may(right)) return null
  return (
    <p class="hint small">
      {feature} is off. Start the server with <code>--{flag}</code> to{' '}
      <a href={manualLink(manualTopics.features)}>switch it on</a>.
    </p>
  )
}
