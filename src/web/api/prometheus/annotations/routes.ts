// Grafana's routes for annotations (protocols/http/dashboards/annotations.ts). The right `annotate` adds annotations,
// and changes those of the same caller; `edit` changes all. A tenant reaches only its own.
import { annotationsPath, type Annotation } from '../../../../../protocols/http/dashboards/annotations.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import type { ApiResponse } from '../../edge/envelope.ts'
import { badRequest, type Form } from '../../edge/form.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import { ownerOf } from '../../edge/saved-documents.ts'
import { parseBoolean } from '../parameters.ts'
import type { EdgeOf } from '../prometheus-edge.ts'
import { readAnnotation, readChange, readGraphiteEvent, type AnnotationContent } from './bodies.ts'

/** `tenant` is '' for a caller without a scope. */
export type AnnotationAuthor = Readonly<{ login: string; tenant: string }>
export type OwnedAnnotation = Annotation & AnnotationAuthor

/** A change throws UNAVAILABLE on a node that has left its hive. */
export interface AnnotationsBackend {
  list(): readonly OwnedAnnotation[]
  /** Returns the new id. Throws QUERY_LIMIT after too many within a day. */
  add(content: AnnotationContent, author: AnnotationAuthor): number
  change(annotation: OwnedAnnotation, content: AnnotationContent): void
  remove(annotation: OwnedAnnotation): void
}

type Edge = EdgeOf<Readonly<{ annotations: () => AnnotationsBackend; dashboards: Readonly<{ editing: unknown }> }>>

/** As in Grafana. */
const listedByDefault = 100

const json = (body: unknown): ApiResponse => ({
  status: 200,
  contentType: 'application/json',
  body: JSON.stringify(body),
})

export function annotationRoutes({ backend, options, clock }: Edge): Route[] {
  const visibleTo = ({ scope, caller }: ApiRequest): readonly OwnedAnnotation[] => {
    const all = backend.annotations().list()
    if (scope === null) return all
    return all.filter(({ tenant }) => tenant !== '' && scope.includes([caller?.scopeLabel ?? '', tenant]))
  }

  const named = (request: ApiRequest): OwnedAnnotation => {
    const annotation = visibleTo(request).find(({ id }) => String(id) === request.parameters['id'])
    if (annotation === undefined) throw new PromhiveError('NOT_FOUND', 'there is no annotation with this id')
    return annotation
  }

  const changeable = (request: ApiRequest): OwnedAnnotation => {
    const annotation = named(request)
    const { caller } = request
    if (caller === null || annotation.login === caller.name) return annotation
    const editedTenants = caller.tenants('edit')
    if (editedTenants === null || editedTenants.includes(annotation.tenant)) return annotation
    throw new PromhiveError('FORBIDDEN', `${caller.toString()} needs the right "edit" for the annotations of others`)
  }

  const add = (content: AnnotationContent, request: ApiRequest): number => {
    const author = { login: request.caller?.name ?? request.webUser(), tenant: ownerOf(request) }
    const id = backend.annotations().add(content, author)
    request.audited['annotation'] = String(id)
    return id
  }

  const change = async (request: ApiRequest, options: Readonly<{ keepsAbsent: boolean }>): Promise<void> => {
    const content = await readChange(request, changeable(request), options)
    // It may have been deleted while the body arrived
    backend.annotations().change(changeable(request), content)
  }

  const defaults = { forTenants: true, api: true, serverOnly: true } as const
  const writing = (method: string, suffix: string, handle: (request: ApiRequest) => Promise<unknown>): Route => ({
    ...defaults,
    methods: [method],
    path: annotationsPath + suffix,
    right: 'annotate',
    ownBody: true,
    async handler(request) {
      // The right of a caller has already been checked
      if (request.caller === null && !options.enableSilences && backend.dashboards.editing === null)
        throw new PromhiveError(
          'FORBIDDEN',
          'without an access file, annotations need --web.enable-dashboard-editing or --web.enable-silences',
        )
      return json(await handle(request))
    },
  })

  return [
    {
      ...defaults,
      methods: ['GET'],
      path: annotationsPath,
      right: 'read',
      handler: (request) => json(selected(visibleTo(request), request.form).map(withoutTenant)),
    },
    {
      ...defaults,
      methods: ['GET'],
      path: `${annotationsPath}/:id`,
      right: 'read',
      handler: (request) => json(withoutTenant(named(request))),
    },
    writing('POST', '', async (request) => ({
      id: add(await readAnnotation(request, clock.nowMs()), request),
      message: 'Annotation added',
    })),
    writing('POST', '/graphite', async (request) => ({
      id: add(await readGraphiteEvent(request, clock.nowMs()), request),
      message: 'Graphite annotation added',
    })),
    writing('PUT', '/:id', async (request) => {
      await change(request, { keepsAbsent: false })
      return { message: 'Annotation updated' }
    }),
    writing('PATCH', '/:id', async (request) => {
      await change(request, { keepsAbsent: true })
      return { message: 'Annotation patched' }
    }),
    writing('DELETE', '/:id', async (request) => {
      backend.annotations().remove(changeable(request))
      return { message: 'Annotation deleted' }
    }),
  ]
}

const withoutTenant = ({ tenant: _tenant, ...annotation }: OwnedAnnotation): Annotation => annotation

/** In Grafana, a tag is a key with an optional value. So the filter `env` also selects `env:prod` and `env: prod`. */
type Tag = Readonly<{ key: string; value: string }>

function parseTag(text: string): Tag {
  const [key = '', ...rest] = text.split(':')
  return { key: key.trim(), value: rest.join(':').trim() }
}

/** The annotations that pass the filters of a request, the newest first. */
function selected(annotations: readonly OwnedAnnotation[], form: Form): OwnedAnnotation[] {
  const numberOf = (name: string): number => {
    const value = form.first(name)
    if (!/^\d{0,15}$/.test(value)) throw badRequest(`${name} must be a whole number`)
    return Number(value)
  }
  const fromMs = numberOf('from')
  const toMs = numberOf('to') || Infinity
  const panelId = numberOf('panelId')
  const dashboardUID = form.first('dashboardUID')
  const tags = form
    .all('tags')
    .map(parseTag)
    .filter(({ key }) => key !== '')
  const needsAllTags = tags.length === 0 || parseBoolean(form.first('matchAny')) !== true

  const isSelected = (annotation: Annotation): boolean => {
    const hasTag = ({ key, value }: Tag): boolean =>
      annotation.tags.map(parseTag).some((tag) => tag.key === key && (value === '' || tag.value === value))
    return (
      annotation.timeEnd >= fromMs &&
      annotation.time <= toMs &&
      (dashboardUID === '' || annotation.dashboardUID === dashboardUID) &&
      (panelId === 0 || annotation.panelId === panelId) &&
      (needsAllTags ? tags.every(hasTag) : tags.some(hasTag))
    )
  }
  // Grafana's annotations of the type `alert` are the history of its own alerts
  if (form.first('type') === 'alert') return []
  return annotations
    .filter(isSelected)
    .sort((a, b) => b.timeEnd - a.timeEnd || b.time - a.time || b.created - a.created)
    .slice(0, numberOf('limit') || listedByDefault)
}
