// The further seeds and variants that `npm run test:long` adds to the tests of all tiers.

export const isLong = process.env['LONG'] === '1'

/** The variants of a slow test that are run: all of them in a long run, and otherwise the first `count`. */
export const variants = <T>(all: readonly T[], count = 1): readonly T[] => (isLong ? all : all.slice(0, count))

/** How often a test with random cases repeats: `all` times in a long run, and otherwise a third of that. */
export const repetitions = (all: number): number => (isLong ? all : Math.ceil(all / 3))
