// Keeps the annotations of graphs. The nodes of a hive share them, and backups have them.
import { SharedRecords, type RecordKind, type RecordsDependencies } from '../../cluster/shared-state/records.ts'
import type { StateRegistry } from '../../cluster/shared-state/registry.ts'
import type { Annotation } from '../../protocols/http/dashboards/annotations.ts'
import { sharedRecordsFolder } from '../../protocols/http/backup-responses.ts'
import { PromhiveError } from '../core/base/errors.ts'
import { count, flag, list, object, text } from '../core/base/shape.ts'
import { dayMs } from '../core/base/time/units.ts'
import type { Random } from '../core/ports/random.ts'
import type { AnnotationContent } from '../web/api/prometheus/annotations/bodies.ts'
import type { AnnotationAuthor, AnnotationsBackend, OwnedAnnotation } from '../web/api/prometheus/annotations/routes.ts'

const keptMs = 400 * dayMs
/** Beyond this number, the annotations that were added first are forgotten. */
const annotationsMax = 5_000
/** For each tenant, so that a script in a loop cannot displace all earlier annotations before somebody notices it. */
export const annotationsPerDayMax = 500
/** Ids are random, so that nodes need not agree on the next one. They stay exact in every JSON parser. */
const idBytes = 6

type StoredAnnotation = OwnedAnnotation & Readonly<{ isDeleted: boolean }>

const annotationKind: RecordKind<StoredAnnotation> = {
  key: 'annotations',
  shape: object({
    id: count,
    time: count,
    timeEnd: count,
    text,
    tags: list(text),
    dashboardUID: text,
    panelId: count,
    login: text,
    created: count,
    updated: count,
    tenant: text,
    isDeleted: flag,
  }),
  idOf: ({ id }) => String(id),
  supersedes: (record, known) =>
    record.updated === known.updated ? JSON.stringify(record) > JSON.stringify(known) : record.updated > known.updated,
  expiresMs: ({ created }) => created + keptMs,
  countMax: annotationsMax,
}

type Dependencies = Omit<RecordsDependencies, 'path'> &
  Readonly<{ dataDirectory: string; random: Random; registry: Pick<StateRegistry, 'isMember'> }>

export class AnnotationStore implements AnnotationsBackend {
  readonly records: SharedRecords<StoredAnnotation>
  readonly #deps: Dependencies

  /** Throws if the file cannot be read now. */
  constructor(deps: Dependencies) {
    const path = `${deps.dataDirectory}/${sharedRecordsFolder}/annotations.json`
    this.records = new SharedRecords(annotationKind, { ...deps, path })
    this.#deps = deps
  }

  list(): OwnedAnnotation[] {
    return [...this.records.values()].flatMap(({ isDeleted, ...annotation }) => (isDeleted ? [] : [annotation]))
  }

  add(content: AnnotationContent, { login, tenant }: AnnotationAuthor): number {
    const nowMs = Math.floor(this.#deps.clock.nowMs())
    const isRecent = (record: StoredAnnotation): boolean =>
      record.tenant === tenant && Math.abs(nowMs - record.created) < dayMs
    if ([...this.records.values()].filter(isRecent).length >= annotationsPerDayMax)
      throw new PromhiveError(
        'QUERY_LIMIT',
        `cannot add the annotation: the limit is ${annotationsPerDayMax} within 24 hours`,
      )

    const id = Buffer.from(this.#deps.random.bytes(idBytes)).readUIntBE(0, idBytes)
    this.#put({ id, ...content, login, created: nowMs, updated: nowMs, tenant, isDeleted: false })
    return id
  }

  change(annotation: OwnedAnnotation, content: AnnotationContent): void {
    this.#put({ ...annotation, ...content, updated: this.#nextVersion(annotation), isDeleted: false })
  }

  /** The tombstone has no text, because a mistake in that may be the reason for the deletion. */
  remove(annotation: OwnedAnnotation): void {
    this.#put({ ...annotation, text: '', tags: [], updated: this.#nextVersion(annotation), isDeleted: true })
  }

  /** It must rise even if this node's clock is behind. */
  #nextVersion({ updated }: Annotation): number {
    return Math.max(Math.floor(this.#deps.clock.nowMs()), updated + 1)
  }

  #put(record: StoredAnnotation): void {
    if (!this.#deps.registry.isMember)
      throw new PromhiveError('UNAVAILABLE', 'this node is no member of its hive any more: use another')
    this.records.put([record])
  }
}
