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
import { isOfFamily, storedFamilyName } from './stored-names.ts'

const noMetadata: Metadata = { type: 'unknown', unit: '', help: '' }

export class DescribedSeries {
  readonly #sampleLabels: SampleLabels
  readonly #relabel: MetadataRelabeling
  /** --enable-feature=type-and-unit-labels */
  readonly #addsTypeAndUnit: boolean
  /** The family whose metadata was read last; '' before the first. */
  #family = ''
  #metadata: Metadata = noMetadata

  constructor(labels: SampleLabels, relabel: MetadataRelabeling, addsTypeAndUnit: boolean) {
    this.#sampleLabels = labels
    this.#relabel = relabel
    this.#addsTypeAndUnit = addsTypeAndUnit
  }

  /** Begins a family. The following series belong to it if their names fit. */
  beginFamily(family: string, { type, unit, help }: Metadata): void {
    this.#family = family
    this.#metadata = { type, unit, help }
  }

  #metadataOf(name: string): Metadata {
    return isOfFamily(name, this.#family) ? this.#metadata : noMetadata
  }

  /**
   * Adds the metadata to the fingerprint of a series, because the same labels with other metadata are another series.
   */
  extendFingerprint(fingerprint: Fingerprint, exposed: Labels): void {
    const { type, unit, help } = this.#metadataOf(metricName(exposed))
    for (const text of [type, unit, help]) fingerprint.addText(text)
  }

  /**
   * Turns the labels that the target exposes into the labels and metadata to store; null if the series is dropped.
   * Throws the errors of SampleLabels.
   */
  relabel(exposed: Labels): Readonly<{ labels: Labels; metadata: FamilyMetadata }> | null {
    const name = metricName(exposed)
    const relabelled = this.#relabel(this.#sampleLabels.withTargetLabels(exposed), this.#metadataOf(name))
    if (relabelled === null || relabelled.labels.length === 0) return null

    const { type, unit } = relabelled.metadata
    // An unknown type gets no label.
    const typeValue = type === 'unknown' ? '' : type
    const typeAndUnit = this.#addsTypeAndUnit ? mergePairs([metricTypeLabel, typeValue, metricUnitLabel, unit]) : []
    const unchecked = typeAndUnit.length === 0 ? relabelled.labels : overrideLabels(relabelled.labels, typeAndUnit)
    // `checked` validates the labels, and returns null if the series is too large.
    const labels = this.#sampleLabels.checked(unchecked)
    if (labels === null) return null

    // Relabelling may have renamed the series. Its suffix in the exposed family, such as _sum, gives the new family
    const isInFamily = this.#family !== '' && isOfFamily(name, this.#family)
    const suffix = isInFamily ? name.slice(this.#family.length) : ''
    const exposedFamily = suffix === '' ? name : this.#family
    const family = storedFamilyName(metricName(labels), exposedFamily, suffix)
    return { labels, metadata: { family, ...relabelled.metadata } }
  }
}
