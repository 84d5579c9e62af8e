// Finds the metadata of a metric name: that of its family, even if the name has a suffix of the family's type.

export type FamilyMetadata = Readonly<{ type: string; help: string; unit: string }>

const histograms = ['histogram', 'gaugehistogram']
/**
 * The types whose series may have each suffix. `_created` is missing, because its value is a time and not a value of
 * the family.
 */
const typesBySuffix: ReadonlyMap<string, readonly string[]> = new Map([
  ['_total', ['counter']],
  ['_bucket', histograms],
  ['_sum', [...histograms, 'summary']],
  ['_count', [...histograms, 'summary']],
  ['_gsum', ['gaugehistogram']],
  ['_gcount', ['gaugehistogram']],
  ['_info', ['info']],
])

/** Metadata of families from all targets; for each type, the first one found. */
export class MetadataByName {
  readonly #families = new Map<string, FamilyMetadata[]>()

  add(family: string, { type, help, unit }: FamilyMetadata): void {
    const variants = this.#families.get(family)
    if (variants === undefined) this.#families.set(family, [{ type, help, unit }])
    else if (!variants.some((variant) => variant.type === type)) variants.push({ type, help, unit })
  }

  lookUp(name: string): FamilyMetadata | undefined {
    const exactMatches = this.#families.get(name)
    if (exactMatches !== undefined) return exactMatches[0]

    const suffixStart = name.lastIndexOf('_')
    if (suffixStart < 0) return undefined
    const family = name.slice(0, suffixStart)
    const suffix = name.slice(suffixStart)
    // in the text format, the family x_total has series of the same name, and none called x_total_total
    const isDoubledSuffix = (suffix === '_total' || suffix === '_info') && family.endsWith(suffix)
    if (isDoubledSuffix) return undefined

    const types = typesBySuffix.get(suffix)
    if (types === undefined) return undefined
    return this.#families.get(family)?.find(({ type }) => types.includes(type))
  }
}
