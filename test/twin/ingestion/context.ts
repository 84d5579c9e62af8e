// What an excuse knows about a difference. The value under test is not part of it, so an excuse can only predict that
// value.
import type { Settings } from './draws.ts'
import { lastStep, type Fact, type Prediction } from './facts.ts'
import type { Job } from './jobs.ts'
import type { Sequence } from './requests.ts'

/** The value of a fact of the same job, which by default has the same view, subject and time. */
type Lookup<Value> = (other?: Partial<Fact>) => Value
export type Context = Omit<Fact, 'value'> &
  Partial<Job & Sequence> &
  Readonly<{
    /** What Prometheus has. For the receiver of a server, what the server has stored. */
    expected: string
    settings: Settings
    baseMs: number
    /** Whether Prometheus is compared with itself. */
    isReference: boolean
    hasMoved: boolean
    theirs: Lookup<string>
    /** For a scraped job, the value in the model of scrapes.ts. */
    predicted: Lookup<Prediction>
    /** The same as a text, for conditions. */
    model: Lookup<string>
    /** The expected facts of the series and view at hand. */
    series: () => Fact[]
    /** The series of the job in Prometheus. */
    subjects: () => string[]
  }>

export const has = (c: Context, feature: string): boolean => c.settings.features.includes(feature)
/** The view that is compared with Prometheus. */
export const mainView = (c: Context): string => (c.settings.isAgent ? 'forwarded' : 'stored')
export const isSample = (c: Context): boolean => c.view === mainView(c)
export const isExemplar = (c: Context): boolean => c.view === `${mainView(c)} exemplars`
export const timeOf = ({ at, baseMs }: Context): number =>
  at.startsWith('@epoch+') ? Number(at.slice(7)) : baseMs + Number(at.slice(1))
export const stepOf = ({ at }: Context): number => (at.startsWith('#') ? Number(at.slice(1)) : lastStep)
