// The data of a small storage worker: two blocks, a head and a head of hints. Its queries pause wherever a real one
// could.
import { finishSteps } from '../../../src/core/base/steps.ts'
import { JsonBytes } from '../../../src/core/model/json-bytes.ts'
import { labelBytes } from '../../../src/core/model/label-bytes.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { Budget, plan, runQuery } from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { queryValueSteps } from '../../../src/promql/result-json.ts'
import { PageCache } from '../../../src/storage/tsdb/block/pages.ts'
import { BlockReader } from '../../../src/storage/tsdb/block/reader.ts'
import { ChunkStore } from '../../../src/storage/tsdb/head/chunk-store.ts'
import { Head } from '../../../src/storage/tsdb/head/head.ts'
import { headPart, mergedSource, type SeriesPart } from '../../../src/storage/tsdb/query/merged-source.ts'
import { writeBlock } from './blocks.ts'
import { MemoryDisk } from './memory-disk.ts'
import { flatHistogram } from './series-model.ts'

type LabelSet = Readonly<Record<string, string>>

const pods: readonly LabelSet[] = [
  { __name__: 'load', zone: 'a', pod: 'web-0', tier: 'front' },
  { __name__: 'load', zone: 'a', pod: 'web-1' },
  { __name__: 'load', zone: 'a', pod: 'web-2', tier: 'cache' },
  { __name__: 'load', zone: 'b', pod: 'web-3' },
  { __name__: 'other', zone: 'a', pod: 'db' },
]
/** A cut removes it from the head. */
const endedPod = { __name__: 'load', zone: 'a', pod: 'web-4' }
const hintedPod = { __name__: 'load', zone: 'a', pod: 'web-5' }

const valueOf = (labels: LabelSet, timeMs: number): number =>
  timeMs / 1000 + 100 * (Number(labels['pod']!.slice(4)) || 0)

/** Blocks are written once, and copied to each worker's disk. */
function blockOf(series: readonly LabelSet[], times: readonly number[]) {
  const disk = new MemoryDisk()
  const rows = series.map((labels) => ({
    labels,
    samples: times.map((time) => [time, valueOf(labels, time)] as const),
  }))
  const { ulid } = writeBlock(disk, '/data', rows, { minTime: times[0]!, maxTime: times.at(-1)! + 1 })
  return { files: disk.files, path: `/data/${ulid}` }
}
const firstBlocks = [blockOf(pods, [0]), blockOf(pods, [10_000])]
const compactedBlock = blockOf(pods, [0, 10_000])
const cutTimes = [20_000, 30_000]
const cutBlock = blockOf([...pods, endedPod], cutTimes)

class EagerBudget extends Budget {
  override tick(_: number, mayPause?: boolean): void {
    this.poll(mayPause)
  }
}

export class PausingWorker {
  readonly pods = pods
  readonly #disk = new MemoryDisk()
  readonly cache = new PageCache(1 << 20)
  readonly head = this.#newHead('/chunks')
  readonly hinted = this.#newHead('/hints')
  readonly blocks = firstBlocks.map((block) => this.#open(block))

  constructor() {
    const { head, hinted } = this
    // These have no samples, so they can be removed at any time
    for (const one of [head, hinted]) this.seriesOf(one, { __name__: 'load', zone: 'a', pod: 'web-9', tier: 'unused' })

    for (const time of cutTimes) this.append(head, endedPod, time)
    for (const time of [...cutTimes, 40_000, 50_000]) for (const labels of pods) this.append(head, labels, time)
    this.append(head, pods[0]!, 70_000)
    this.append(hinted, hintedPod, 50_000)

    const latency = this.seriesOf(head, { __name__: 'latency', pod: 'web-0' })
    for (const time of [40_000, 50_000]) head.appendHistogram(latency, time, flatHistogram(3, time), -Infinity)
  }

  seriesOf(head: Head, labels: LabelSet): number {
    const bytes = labelBytes(labelsFromObject(labels))
    return head.series(bytes, 0, bytes.length, 0, head.seriesCreated)
  }

  append(head: Head, labels: LabelSet, timeMs: number): void {
    const bits = new Uint32Array(Float64Array.of(valueOf(labels, timeMs)).buffer)
    head.append(this.seriesOf(head, labels), Float64Array.of(timeMs), bits, 0)
    head.views.advance()
  }

  cutHead(): void {
    if (this.#disk.exists(cutBlock.path)) return
    this.blocks.push(this.#open(cutBlock))
    finishSteps(this.head.dropChunks(0, 40_000))
  }

  compact(): void {
    if (this.#disk.exists(compactedBlock.path)) return
    this.head.views.beforeRemoval()
    for (const block of this.blocks.splice(0, firstBlocks.length, this.#open(compactedBlock))) {
      block.close()
      this.#disk.remove(block.path)
    }
  }

  /** The series of a range query's response. @param onPause gets the number of each pause. */
  query(text: string, onPause: (pause: number) => unknown = () => {}): { metric: LabelSet }[] {
    const view = this.head.views.open()
    const hintsView = this.hinted.views.open()
    hintsView.freeze()
    const hints = { ...headPart(this.hinted, { view: hintsView }), isPending: true }
    const source = mergedSource(this.head, () => [...this.blocks.map(partOf), hints], { view })

    let pauses = 0
    const pause = (): boolean => {
      view.freeze()
      onPause(pauses++)
      return true
    }
    const budget = new EagerBudget({ samplesMax: Infinity, pause })
    const times = { startMs: 0, endMs: 60_000, stepMs: 10_000, lookbackMs: 15_000, defaultSubqueryStepMs: 10_000 }
    const { value } = runQuery(plan(parseExpr(text, allFeatures).expr!, times), source, budget)
    view.close()
    hintsView.close()

    const out = new JsonBytes()
    finishSteps(queryValueSteps(value, out, budget, false))
    return JSON.parse(Buffer.from(out.copy()).toString()).result
  }

  #newHead(directory: string): Head {
    return new Head(new ChunkStore(this.#disk, () => directory, Infinity, undefined, 4096), {
      samplesPerChunk: 2,
      chunkRangeMs: 40_000,
    })
  }

  #open({ files, path }: ReturnType<typeof blockOf>): BlockReader {
    for (const [name, bytes] of files) this.#disk.write(name, bytes)
    return BlockReader.open(this.#disk, this.cache, path)
  }
}

function partOf(block: BlockReader): SeriesPart {
  return { minTime: block.meta.minTime, maxTime: block.meta.maxTime - 1, select: block.selectCompiled.bind(block) }
}
