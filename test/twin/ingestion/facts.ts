// The terms in which two runs are compared. Unlike the generators, this file does not run the reference to learn its
// version.

/** `at` is `#‹step›` for a scrape or request, and `@‹ms after the start of the run›` for a drawn timestamp. */
export type Fact = Readonly<{ job: string; view: string; subject: string; at: string; value: string }>

export const keyOf = ({ job, view, subject, at }: Omit<Fact, 'value'>): string => `${job} ${view} ${subject} ${at}`

export const printTime = (timeMs: number, baseMs: number): string =>
  Math.abs(timeMs) < baseMs / 2 ? `@epoch+${timeMs}` : `@${timeMs - baseMs}`

/** Stands for a fact whose value depends on timing or is not computed by this test, and which may be missing. */
export const unpredictable = Symbol('unpredictable')
/** The same for a fact that must exist. */
export const someValue = Symbol('some value')
/** A missing value is ''. The values of a repeated step are joined by ` → `. */
export type Prediction = string | typeof unpredictable | typeof someValue

/** These two steps are repeated until all targets have reached them. Step 0 is an empty response. */
export const reloadStep = 7
export const lastStep = 12

/**
 * Stands for a staleness marker until a request is encoded, because an array of numbers does not always keep the bits
 * of a NaN.
 */
export const marker = -999.999

export const minute = 60_000
export const tickMs = 20

export const times = <T>(length: number, make: (index: number) => T): T[] => Array.from({ length }, (_, i) => make(i))
