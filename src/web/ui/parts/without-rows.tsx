// The placeholder for a section that is hidden when it has no rows. It shows the title with the loading or error state
// until a reliable answer confirms that the section is empty.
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
