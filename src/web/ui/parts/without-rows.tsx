// Stands for a section that is left out when it is empty, as long as that is not certain.
import { isReliable, type Loaded } from '../server/load.ts'
import { Section } from './load-boundary.tsx'

export const WithoutRows = ({ title, loaded }: { title: string; loaded: Loaded<unknown> }) =>
  loaded.isWanted &&
  !isReliable(loaded) && (
    <div class="late">
      <Section title={title} of={[loaded]} />
    </div>
  )
