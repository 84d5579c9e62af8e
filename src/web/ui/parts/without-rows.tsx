// Stands for a section that is left out when it is empty, as long as that is not certain.
import { isReliable, type Loaded } from '../server/load.ts'
import { useOutage } from '../server/outage.ts'
import { Section } from './load-boundary.tsx'

export function WithoutRows({ title, loaded }: { title: string; loaded: Loaded<unknown> }) {
  // The banner of an outage says that the whole page is outdated
  const isCoveredByBanner = useOutage() !== '' && loaded.state === 'outdated'
  if (!loaded.isWanted || isReliable(loaded) || isCoveredByBanner) return null
  return (
    <div class="late">
      <Section title={title} of={[loaded]} />
    </div>
  )
}
