// Random lives of up to four storages in two buckets, with changes of labels, copies, restores and an operator, against
// a Map for each. It judges by the manual alone. RUNS=50 runs more seeds, SEED=7 begins with another one, and
// SHRINK=1 shortens a story that fails.
import { expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { purgeBucket } from '../../src/cli/tool/bucket-purge.ts'
import { releaseLabels } from '../../src/cli/tool/bucket-release.ts'
import { renameServer } from '../../src/cli/tool/bucket-rename.ts'
import { hour } from '../support/buckets/history.ts'
import { advanceTogether } from '../support/buckets/scraped.ts'
import { reloadLabels } from '../support/buckets/servers.ts'
import { labelsOf, ModelStorage, names, retentionMs, SharedBucket } from '../support/buckets/storages.ts'

const seeds = Array.from({ length: Number(process.env['RUNS'] ?? 2) }, (_, i) => Number(process.env['SEED'] ?? 1) + i)
const startMs = 1_699_999_200_000
const emptyDisk = {
  kind: 'an empty disk',
  files: () => [],
  samples: new Map(),
  optional: new Map(),
  local: new Set(),
  deletions: [],
}

class Life {
  /** Deleted samples that a copied disk has brought back. */
  returned = new Set()
  buckets = [new SharedBucket('bucket1'), new SharedBucket('bucket2')]
  /** Two servers with the same labels and their own buckets. */
  storages = this.buckets.map((bucket, i) => new ModelStorage('AB'[i], bucket, 'c0', startMs))
  /** Names the sample of each value. */
  written = []
  story = []
  /** The storages whose questions the operator has just answered. */
  answered = []
  clusters = 0
  copies = 0

  get running() {
    return this.storages.filter(({ isRunning }) => isRunning)
  }
  get nowMs() {
    return Math.max(...this.storages.map(({ clock }) => clock.nowMs()))
  }
  pick = (list) => list[this.rng.below(list.length)]
  timeText = (ms) => `${((ms - startMs) / hour).toFixed(1)}h`
  tell = (text) => this.story.push(`${this.timeText(this.nowMs)} ${text}`)
  freeCluster = () => `c${++this.clusters}`
  clustersOf = (storage) =>
    [...storage.bucket.owners].flatMap(([cluster, owner]) => (owner === storage ? [cluster] : []))
  holds = (storage) => storage.isRunning && storage.hasBucket && !storage.clashes
  isReplaceable = async (storage) =>
    this.holds(storage) && !(await storage.problems()).some((text) => text.includes('bucket release'))
  advance = (ms) =>
    advanceTogether(
      this.storages.map(({ system }) => system),
      ms,
    )

  /** Labels without a claim go to the first server that starts with them. */
  claim(storage) {
    if (this.holds(storage)) storage.bucket.owners.set(storage.cluster, storage)
  }

  async start(storage, source) {
    await storage.start(source)
    this.claim(storage)
  }

  async scrape() {
    for (const storage of this.running) {
      const values = names.map(
        (name) => this.written.push(`${name} of ${storage.name} at ${this.timeText(this.nowMs)}`) - 1,
      )
      await storage.append(values, this.nowMs - this.storages.indexOf(storage))
    }
  }

  async wait() {
    await this.advance(hour / 2)
    for (const storage of this.answered.splice(0)) storage.awaitsRename = false
    for (const storage of this.storages.filter(this.holds))
      for (const { buckets, madeFor } of storage.deletions) if (madeFor === storage.bucket) buckets.add(madeFor)
    await this.check()
  }

  /** @param stops the server first stops, and stays down. */
  async backUp(storage, stops = false) {
    const local = await storage.localValues()
    const snapshot = this.rng.chance(0.5) ? await storage.system.snapshot() : null
    if (stops) await this.events.stop(storage)
    const disk = snapshot === null ? storage.system.world.disk.copy(this.rng.fork()) : null
    return {
      kind: `the ${disk === null ? 'backup' : 'disk copy'} of ${this.timeText(this.nowMs)}`,
      files: () => disk?.copy(this.rng.fork()) ?? snapshot,
      isDiskCopy: disk !== null,
      cluster: storage.cluster,
      samples: new Map(storage.samples),
      optional: new Map(storage.optional),
      local,
      deletions: [...storage.deletions],
    }
  }

  /**
   * Sets the oracle of a storage that starts on a backup of `original`. It repeats the deletions that have reached the
   * bucket.
   */
  async inherit(storage, original, backup, sources) {
    const isKept = (deletion) => backup.deletions.includes(deletion) || deletion.buckets.has(storage.bucket)
    const { kept = [], lost = [] } = Object.groupBy(original.deletions, (deletion) =>
      isKept(deletion) ? 'kept' : 'lost',
    )
    const uploaded = await storage.bucket.valuesOf([original, ...original.ancestors], this.nowMs)
    storage.samples = new Map(sources.flatMap(({ samples }) => [...samples]))
    storage.optional = new Map([
      ...sources.flatMap(({ optional }) => [...optional]),
      ...lost.flatMap(({ removed }) => removed),
    ])
    storage.risk((value) => !backup.local.has(value) && (!uploaded.has(value) || storage.optional.has(value)))
    storage.deletions = [...new Set([...backup.deletions, ...kept])]
    for (const deletion of storage.deletions) storage.forget(deletion)

    // Only `restore-backup` records which samples are older than a deletion
    const missed = backup.isDiskCopy ? kept.filter((deletion) => !backup.deletions.includes(deletion)) : []
    for (const [value] of missed.flatMap(({ removed }) => removed))
      if (backup.local.has(value)) this.returned.add(value)
  }

  async restore(storage, backup, cluster) {
    const isOrderly = this.rng.chance(0.5)
    this.tell(`${storage} ${isOrderly ? 'stops' : 'crashes'}, and is replaced by ${backup.kind} with ${cluster}`)
    await storage.end(isOrderly)
    await this.inherit(storage, storage, backup, [backup, storage])
    storage.cluster = cluster
    storage.awaitsRename ||= cluster !== backup.cluster && backup !== emptyDisk
    await this.start(storage, backup.files())
  }

  async relabel(storage, cluster) {
    const isReload = storage.hasBucket && this.rng.chance(0.5)
    const isOrderly = this.rng.chance(0.7)
    this.tell(`${storage} takes ${cluster} by a ${isReload ? 'reload' : isOrderly ? 'restart' : 'crash'}`)
    storage.cluster = cluster
    if (isReload) await reloadLabels(storage.system, labelsOf(cluster))
    else await storage.end(isOrderly).then(() => storage.start())
    this.claim(storage)
  }

  /** Runs a right command once or twice. Before that, a dry run and wrong labels must change nothing. */
  async command({ bucket }, tool, clusters, more = {}) {
    const clock = { nowMs: () => this.nowMs, sleep: this.advance }
    const flags = {
      ...Object.fromEntries(Object.entries(clusters).map(([name, cluster]) => [name, labelsOf(cluster)])),
      ...more,
    }
    const name = this.pick(Object.keys(clusters))
    const times = 1 + this.rng.below(2)
    this.tell(
      `${tool.name} ${JSON.stringify({ ...clusters, ...more })} in ${bucket.name}, ${times === 1 ? 'once' : 'twice'}`,
    )
    const before = await bucket.records()
    for (const wrong of [{ cluster: clusters[name] }, { ...flags[name], env: 'prdo' }])
      expect(await bucket.runTool(tool, { ...flags, [name]: wrong }, clock), 'wrong labels').toContain('cannot')
    const dryRun = await bucket.runTool(tool, { ...flags, dryRun: true }, clock)
    // A dry run cannot tell a crashed server from an idle one
    expect(dryRun, 'a dry run').toBeOneOf([0, expect.stringContaining('may be running')])
    expect(await bucket.records(), 'a command without an effect').toEqual(before)
    for (let i = 0; i < times; i++) expect(await bucket.runTool(tool, flags, clock), 'a right command').toBe(0)
  }

  /** Does what the page History says, as an operator who knows which server is which. */
  async followAdvice(storage) {
    if (storage.clashes) return this.relabel(storage, this.freeCluster())
    const { owners } = storage.bucket
    this.answered.push(storage)
    for (const problem of await storage.problems()) {
      const [, from, to] = /bucket rename --from=cluster=(\w+) .* --to=cluster=(\w+)/.exec(problem) ?? []
      if (from !== undefined)
        await this.command(storage, renameServer, { from, to }, { copy: owners.get(from) !== owners.get(to) })
      else if (problem.includes('bucket release'))
        await this.command(storage, releaseLabels, { label: storage.cluster })
    }
  }

  /** Each gets a running storage. */
  events = {
    delete: async (storage) => {
      const range = {
        startMs: this.rng.chance(0.5) ? 0 : this.nowMs - this.rng.below(12 * hour),
        endMs: this.nowMs - 1,
      }
      const deletion = { name: this.pick(names), ...range, madeFor: storage.bucket, buckets: new Set() }
      this.tell(
        `${storage} deletes ${deletion.name}${range.startMs === 0 ? '' : ` from ${this.timeText(range.startMs)}`}`,
      )
      let outcome
      void storage.deleting(deletion).then(
        () => (outcome = 'done'),
        ({ message }) => (outcome = message),
      )
      while (outcome === undefined) await this.advance(1_000)
      if (outcome !== 'done') expect(outcome, 'a deletion').toContain('the samples are deleted here')
      storage.deletions.push(Object.assign(deletion, { removed: storage.forget(deletion) }))
    },
    purge: async ({ bucket, clock }) => {
      this.tell(`purge of ${bucket.name}`)
      expect(await bucket.runTool(purgeBucket, {}, clock), 'a purge').toBe(0)
      // "The original's retention and purges also remove the past of its copies"
      for (const copy of this.storages) {
        const purged = new Map(
          copy.ancestors.flatMap(({ deletions }) =>
            deletions.flatMap((one) => (one.buckets.has(bucket) ? one.removed : [])),
          ),
        )
        for (const holder of [copy, ...copy.backups])
          for (const [value, sample] of purged) if (holder.samples.delete(value)) holder.optional.set(value, sample)
      }
    },
    crash: (storage) => (this.tell(`${storage} crashes and starts`), this.start(storage)),
    stop: (storage) => (this.tell(`${storage} stops`), storage.end(true)),
    relabel: (storage) => this.relabel(storage, this.freeCluster()),
    relabelBack: (storage) =>
      this.clustersOf(storage).length > 0 && this.relabel(storage, this.pick(this.clustersOf(storage))),
    relabelToTaken: (storage) => {
      const other = this.pick(
        this.storages.filter((one) => one !== storage && one.bucket === storage.bucket && this.holds(one)),
      )
      return other !== undefined && this.holds(storage) && this.relabel(storage, other.cluster)
    },
    backup: async (storage) => {
      storage.backups.push(await this.backUp(storage))
      this.tell(`${storage} makes ${storage.backups.at(-1).kind}`)
    },
    restore: async (storage) => {
      if (!(await this.isReplaceable(storage))) return
      const backup = this.pick(storage.backups) ?? (await this.backUp(storage))
      const former = this.clustersOf(storage).filter((cluster) => cluster === backup.cluster)
      await this.restore(storage, backup, this.pick([storage.cluster, this.freeCluster(), ...former]))
    },
    loseDisk: async (storage) =>
      (await this.isReplaceable(storage)) && this.restore(storage, emptyDisk, storage.cluster),
    copy: async (original) => {
      if (this.storages.length === 4 || !(await this.isReplaceable(original))) return
      const hasOwnLabels = this.rng.chance(0.6)
      const backups = [...original.backups, await this.backUp(original, hasOwnLabels && this.rng.chance(0.4))]
      const backup = this.pick(backups)
      const taken = this.clustersOf(original).filter((one) => one === original.cluster || one === backup.cluster)
      const cluster = hasOwnLabels ? this.freeCluster() : this.pick(taken)
      const copy = new ModelStorage(String.fromCharCode(67 + this.copies++), original.bucket, cluster, this.nowMs)
      // With the same labels, it would replace an original that is down when it first sees the bucket
      Object.assign(copy, {
        ancestors: [original, ...original.ancestors],
        hasBucket: copy.clashes || this.rng.chance(0.8),
      })
      this.tell(`${copy} starts beside ${original}, on ${backup.kind}`)
      await this.inherit(copy, original, backup, [backup])
      copy.deletions = copy.deletions.map((one) => ({ ...one, buckets: new Set(one.buckets) }))
      this.storages.push(copy)
      await this.start(copy, backup.files())
    },
    takeOver: async () => {
      const copy = this.running.find(
        (one) => one.hasBucket && one.clashes && !this.clustersOf(one).length && one.ancestors.length > 0,
      )
      const original = copy?.ancestors[0]
      if (copy === undefined || copy.bucket.owners.get(copy.cluster) !== original || original.bucket !== copy.bucket)
        return
      if (!(await this.isReplaceable(original)) || this.storages.some(({ ancestors }) => ancestors.includes(copy)))
        return
      this.tell(`${original} stops for good, and ${copy} continues as ${original.name}`)
      const backup = await this.backUp(copy)
      await original.end(this.rng.chance(0.5))
      await this.inherit(original, original, backup, [copy, original])
      Object.assign(original, { system: copy.system, cluster: copy.cluster, diskSinceMs: this.nowMs, isRunning: true })
      this.storages.splice(this.storages.indexOf(copy), 1)
      await this.advance(hour / 4)
      await this.followAdvice(original)
      await this.advance(hour / 4)
    },
    withoutBucket: async (storage) => {
      this.tell(`${storage} restarts without its bucket`)
      await storage.end(true)
      // Retention no longer waits for uploads
      const uploaded = await storage.bucket.valuesOf([storage, ...storage.ancestors], this.nowMs)
      storage.risk((value, { timeMs }) => !uploaded.has(value) && timeMs < this.nowMs - retentionMs + 3 * hour)
      storage.hasBucket = false
      await this.start(storage)
    },
    move: async (storage) => {
      const bucket = this.buckets.find((one) => one !== storage.bucket)
      const cluster = this.rng.chance(0.5) ? storage.cluster : this.freeCluster()
      const owner = bucket.owners.get(cluster) ?? storage
      // It would replace a relative that is down
      if (owner !== storage && !this.holds(owner)) return
      // A copy and its original that meet in another bucket have their common past twice there
      // (docs/internals/bucket.md)
      const familyOf = (one) => one.ancestors.at(-1) ?? one
      if ([...bucket.owners.values()].some((one) => one !== storage && familyOf(one) === familyOf(storage))) return
      this.tell(`${storage} moves to ${bucket.name} with ${cluster}`)
      const local = await storage.localValues()
      storage.risk((value) => !local.has(value))
      await storage.end(true)
      await this.start(Object.assign(storage, { bucket, cluster, hasBucket: true }))
    },
    advice: async () => {
      for (const storage of this.running) if (storage.hasBucket) await this.followAdvice(storage)
    },
  }

  expectNone(storage, what, values) {
    if (values.length === 0) return
    const examples = [...new Set([...values.sort((a, b) => a - b).slice(0, 3), values.at(-1)])].map(
      (value) => this.written[value],
    )
    throw new Error(`${what}: ${values.length} samples on ${storage}, such as ${examples.join(', ')}`)
  }

  async check() {
    for (const storage of this.running) {
      const { samples, optional } = storage
      const local = await storage.localValues()
      const fromMs = Math.max(storage.diskSinceMs, this.nowMs - retentionMs + hour)
      this.expectNone(
        storage,
        'gone from the disk',
        [...samples.keys()].filter((value) => samples.get(value).timeMs > fromMs && !local.has(value)),
      )
      const { found, warnings } = await storage.read()
      if (warnings.length > 0 || !storage.hasBucket) continue
      const own = new Set(found.flatMap(({ value, cluster }) => (cluster === undefined ? [value] : [])))
      // Until the operator has answered, a copy reads all that an original which it has not seen running has uploaded
      const isUndecided = (await storage.problems()).some((problem) => /as its past|may still be running/.test(problem))
      const isBorrowed = (value) =>
        isUndecided && storage.ancestors.some((one) => one.samples.has(value) || one.optional.has(value))
      const deleted = new Map(storage.deletions.flatMap(({ removed }) => removed))
      // A bucket keeps the samples that were deleted for another one
      const isSpared = (value) =>
        !local.has(value) &&
        deleted.has(value) &&
        !storage.deletions.some(
          (one) => one.madeFor === storage.bucket && one.removed.some(([removed]) => removed === value),
        )
      const extra = [...own].filter(
        (value) => !samples.has(value) && !optional.has(value) && !this.returned.has(value) && !isSpared(value),
      )
      this.expectNone(
        storage,
        'missing',
        [...samples.keys()].filter((value) => !own.has(value)),
      )
      this.expectNone(
        storage,
        'deleted, but returned',
        extra.filter((value) => deleted.has(value)),
      )
      this.expectNone(
        storage,
        'not its own',
        extra.filter((value) => !isBorrowed(value)),
      )
      const isStale = ({ value, cluster }) =>
        !this.returned.has(value) && storage.bucket.owners.get(cluster)?.hasDeleted(value, storage.bucket)
      this.expectNone(
        storage,
        'deleted by another server, but returned',
        found.filter(isStale).map(({ value }) => value),
      )
      const twice = [...Map.groupBy(found, ({ value }) => value)].filter(([, all]) => all.length > 1)
      this.expectNone(
        storage,
        `twice: as ${twice[0]?.[1].map(({ cluster = 'own' }) => cluster).join(' and ')}`,
        twice.map(([value]) => value),
      )
    }
  }

  /** Servers stay down, or without their bucket, for up to three hours. */
  async resume(isDue) {
    for (const storage of this.storages) {
      if ((storage.isRunning && storage.hasBucket) || !isDue) continue
      this.tell(`${storage} starts with its bucket`)
      await storage.end(true)
      await this.start(Object.assign(storage, { hasBucket: true }))
    }
  }

  /** @param steps one for each hour: an event or none, and the seed of its details. */
  async live(steps) {
    for (const storage of this.storages) await this.start(storage)
    for (const [i, { event, seed, resumes }] of steps.entries()) {
      this.rng = seededRng(seed)
      this.step = i
      await this.scrape()
      await this.resume(resumes)
      await this.wait()
      if (event !== null && this.running.length > 0) await this.events[event](this.pick(this.running))
      if (event !== null) await this.check()
      await this.wait()
    }
    await this.resume(true)
    for (let i = 0; i < 3; i++) await this.wait().then(this.events.advice)
    const settledMs = this.nowMs
    for (let i = 0; i < 10; i++) await this.scrape().then(() => this.advance(hour))
    await this.check()
    for (const storage of this.storages) {
      const left = [...(await storage.problems()), ...(await storage.read()).warnings]
      if (left.length > 0) throw new Error(`problems are left: ${storage} says ${left.join('; ')}`)
      const uploaded = await storage.bucket.valuesOf([storage], this.nowMs)
      const due = [...storage.samples].filter(([, { timeMs }]) => timeMs > settledMs && timeMs < this.nowMs - 5 * hour)
      this.expectNone(
        storage,
        'not uploaded',
        due.flatMap(([value]) => (uploaded.has(value) ? [] : [value])),
      )
    }
  }
}

/** Null if all promises were kept. */
async function failureOf(steps) {
  const life = new Life()
  try {
    await life.live(steps)
    return null
  } catch (thrown) {
    const text = [...life.story, `${life.timeText(life.nowMs)} ${thrown.message}`].join('\n')
    return {
      kind: thrown.message.split(':')[0],
      steps: steps.slice(0, life.step + 1),
      error: new Error(`\n${text}`, { cause: thrown }),
    }
  } finally {
    for (const { system } of life.storages) system.end()
  }
}

async function shrunk(failure) {
  for (let i = failure.steps.length - 1; i >= 0; i--) {
    if (!failure.steps[i]?.event) continue
    const shorter = await failureOf(failure.steps.with(i, { ...failure.steps[i], event: null }))
    if (shorter?.kind === failure.kind) failure = shorter
  }
  return failure
}

it.each(seeds)('several storages, seed %i', { timeout: 450_000 }, async (seed) => {
  const rng = seededRng(seed)
  const undrawn = [...Object.keys(new Life().events), 'delete', 'delete', 'delete', 'copy', 'copy', 'advice']
  const steps = Array.from({ length: 36 }, (_, i) => ({
    event: i >= 6 && rng.chance(0.7) ? undrawn[rng.below(undrawn.length)] : null,
    seed: rng.below(2 ** 30),
    resumes: i % 3 === 0,
  }))
  const failure = await failureOf(steps)
  if (failure !== null) throw (process.env['SHRINK'] ? await shrunk(failure) : failure).error
})
