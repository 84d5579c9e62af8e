// Computes the labels of scraped series under --enable-feature=metadata-relabeling, with which metric_relabel_configs
// can read and change the type, unit and help text of a metric. The labels of a series then depend on the metadata that
// precedes it in the response, and metadata is reported as the rules have changed it.
import { metricName, type Labels } from '../../core/model/labels.ts'
import { metricTypeLabel, metricUnitLabel, type Metadata } from '../../core/model/metadata.ts'
import type { MetadataRelabeling } from '../relabel/relabel.ts'
import { mergePairs, overrideLabels } from '../../core/model/label-changes.ts'
import type { Fingerprint } from '../../../protocols/exposition/fingerprint.ts'
import type { FamilyMetadata } from './series-cache.ts'
import type { SampleLabels } from './sample-labels.ts'
import { familyOf, isOfFamily } from './stored-names.ts'

const unknown: Metadata = { type: 'unknown', unit: '', help: '' }

export class DescribedSeries {
  readonly #labels: SampleLabels
  readonly #relabel: MetadataRelabeling
  /** --enable-feature=type-and-unit-labels */
  readonly #isLabelled: boolean
  /** The family whose metadata was read last; '' before the first. */
  #family = ''
  #metadata: Metadata = unknown

  constructor(labels: SampleLabels, relabel: MetadataRelabeling, isLabelled: boolean) {
    this.#labels = labels
    this.#relabel = relabel
    this.#isLabelled = isLabelled
  }

  /** Begins a family. The following series belong to it if their names fit. */
  enter(family: string, { type, unit, help }: Metadata): void {
    this.#family = family
    this.#metadata = { type, unit, help }
  }

  #metadataOf(name: string): Metadata {
    return isOfFamily(name, this.#family) ? this.#metadata : unknown
  }

  /**
   * Adds the metadata to the fingerprint of a series, because the same labels with other metadata are another series.
   */
  extend(fingerprint: Fingerprint, exposed: Labels): void {
    const { type, unit, help } = this.#metadataOf(metricName(exposed))
    for (const text of [type, unit, help]) fingerprint.addText(text)
  }

  /** What is to be stored, or null if the series is dropped. Throws the errors of SampleLabels. */
  of(exposed: Labels): Readonly<{ labels: Labels; metadata: FamilyMetadata }> | null {
    const name = metricName(exposed)
    // `merged` adds the target's labels.
    const relabelled = this.#relabel(this.#labels.merged(exposed), this.#metadataOf(name))
    if (relabelled === null || relabelled.labels.length === 0) return null
    const { type, unit } = relabelled.metadata
    const typeAndUnit = this.#isLabelled
      ? mergePairs([metricTypeLabel, type === 'unknown' ? '' : type, metricUnitLabel, unit])
      : []
    // `checked` validates the labels, and returns null if the series is too large.
    const labels = this.#labels.checked(
      typeAndUnit.length === 0 ? relabelled.labels : overrideLabels(relabelled.labels, typeAndUnit),
    )
    if (labels === null) return null

    // Relabelling may have renamed the series. Its suffix in the exposed family, such as _sum, gives the new family
    const suffix = this.#family !== '' && isOfFamily(name, this.#family) ? name.slice(this.#family.length) : ''
    return {
      labels,
      metadata: {
        family: familyOf(metricName(labels), suffix === '' ? name : this.#family, suffix),
        ...relabelled.metadata,
      },
    }
  }
}
