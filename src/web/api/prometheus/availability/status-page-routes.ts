// The routes that set up the status page and post its notes. protocols/http/availability/status-page.ts describes them.
// The page concerns the whole server, so tenants have none of them.
import {
  statusPagePath,
  type StatusPageSettings,
  type StatusPageSetup,
  type TargetFilter,
} from '../../../../../protocols/http/availability/status-page.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { quote } from '../../../../core/model/labels.ts'
import { success } from '../../edge/envelope.ts'
import { badRequest, type Form } from '../../edge/form.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import type { EdgeOf } from '../prometheus-edge.ts'

export type PageState = Omit<StatusPageSetup, 'maySetUp' | 'mayPostNotes'>

/** '' and false stop publishing there. */
export type DestinationChanges = Readonly<{ listen?: string; directory?: string; bucket?: boolean }>

/** An empty `team` means the target without one. */
const filterIn = (form: Form): TargetFilter => ({ job: form.first('job'), team: form.all('team')[0] })

/** A change resolves when it has been published, or that takes too long. An empty `id` means the only open note. */
export interface StatusPageBackend {
  state(): Promise<PageState>
  preview(): Promise<string>
  changeSettings(changes: Partial<StatusPageSettings>): Promise<void>
  /** Tries the destinations on this node first. */
  changeDestinations(changes: DestinationChanges): Promise<void>
  addService(name: string, targets: readonly string[], filter: TargetFilter): Promise<void>
  renameService(service: string, name: string): Promise<void>
  /** With a target, removes only that check: from this service, or for '' from all. */
  removeService(service: string, target: string, filter: TargetFilter): Promise<void>
  postNote(text: string, services: readonly string[]): Promise<void>
  updateNote(id: string, text: string): Promise<void>
  endNote(id: string, text: string): Promise<void>
  removeNote(id: string): Promise<void>
}

type Edge = EdgeOf<Readonly<{ statusPage: () => Promise<StatusPageBackend>; targetEditing: unknown }>>

type Change = Readonly<{
  path: string
  right: 'admin' | 'silence'
  parameters: readonly string[]
  apply: (page: StatusPageBackend, form: Form) => Promise<void>
}>

/** The parameters that the form has, even if they are empty. */
function given(form: Form, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.filter((name) => form.all(name).length > 0).map((name) => [name, form.first(name)]))
}

function destinationsIn(form: Form): DestinationChanges {
  const { bucket, ...addresses } = given(form, ['listen', 'directory', 'bucket'])
  if (bucket === undefined) return addresses
  if (!['true', 'false', ''].includes(bucket)) throw badRequest('bucket must be true or false')
  return { ...addresses, bucket: bucket === 'true' }
}

const settingNames = ['title', 'link', 'logo', 'timezone']

const changes: readonly Change[] = [
  {
    path: 'settings',
    right: 'admin',
    parameters: settingNames,
    apply: (page, form) => page.changeSettings(given(form, settingNames)),
  },
  {
    path: 'destinations',
    right: 'admin',
    parameters: ['listen', 'directory', 'bucket'],
    apply: (page, form) => page.changeDestinations(destinationsIn(form)),
  },
  {
    path: 'services',
    right: 'admin',
    parameters: ['name', 'target', 'job', 'team'],
    apply: (page, form) => page.addService(form.first('name'), form.all('target'), filterIn(form)),
  },
  {
    path: 'services/rename',
    right: 'admin',
    parameters: ['service', 'name'],
    apply: (page, form) => page.renameService(form.first('service'), form.first('name')),
  },
  {
    path: 'services/remove',
    right: 'admin',
    parameters: ['service', 'target', 'job', 'team'],
    apply: (page, form) => page.removeService(form.first('service'), form.first('target'), filterIn(form)),
  },
  {
    path: 'notes',
    right: 'silence',
    parameters: ['text', 'service'],
    apply: (page, form) => page.postNote(form.first('text'), [...new Set(form.all('service'))]),
  },
  {
    path: 'notes/update',
    right: 'silence',
    parameters: ['note', 'text'],
    apply: (page, form) => page.updateNote(form.first('note'), form.first('text')),
  },
  {
    path: 'notes/end',
    right: 'silence',
    parameters: ['note', 'text'],
    apply: (page, form) => page.endNote(form.first('note'), form.first('text')),
  },
  {
    path: 'notes/remove',
    right: 'silence',
    parameters: ['note'],
    apply: (page, form) => page.removeNote(form.first('note')),
  },
]

/** A target may have a secret in its URL, and a logo is long. */
const unaudited = new Set(['target', 'logo'])
const auditedLengthMax = 200

export function statusPageRoutes({ backend, options }: Edge): Route[] {
  const flags = { admin: '--web.enable-target-editing', silence: '--web.enable-silences' }
  const isEnabled = { admin: backend.targetEditing !== null, silence: options.enableSilences }
  // Without an access file, whoever may read the server must not speak in public by default
  const may = ({ caller }: ApiRequest, right: Change['right']): boolean =>
    caller?.may(right) ?? (isEnabled[right] || options.enableAdminApi)

  async function setup(request: ApiRequest): Promise<StatusPageSetup> {
    const state = await (await backend.statusPage()).state()
    return { ...state, maySetUp: may(request, 'admin'), mayPostNotes: may(request, 'silence') }
  }

  const common = { api: true, serverOnly: true, needsNamedOrigin: true } as const
  const changeRoute = ({ path, right, parameters, apply }: Change): Route => ({
    ...common,
    methods: ['POST'],
    path: `${statusPagePath}/${path}`,
    right,
    connectsAnywhere: right === 'admin',
    async handler(request) {
      if (!may(request, right))
        throw new PromhiveError('FORBIDDEN', `cannot change the status page: the server needs ${flags[right]}`)
      const form = request.form.demand()
      const names = Object.keys(form.entries())
      const unknownName = names.find((name) => !parameters.includes(name))
      if (names.length === 0 || unknownName !== undefined) {
        const why = unknownName === undefined ? 'the form is empty' : `unknown parameter ${quote(unknownName)}`
        throw badRequest(`${why}: this path takes a form with ${parameters.join(', ')}`)
      }
      for (const name of names)
        if (!unaudited.has(name)) request.audited[`page_${name}`] = form.first(name).slice(0, auditedLengthMax)

      await apply(await backend.statusPage(), form)
      return success(await setup(request))
    },
  })

  return [
    {
      ...common,
      methods: ['GET'],
      path: statusPagePath,
      right: 'read',
      handler: async (request) => success(await setup(request)),
    },
    {
      ...common,
      methods: ['GET'],
      path: `${statusPagePath}/preview`,
      right: 'read',
      async handler() {
        const body = await (await backend.statusPage()).preview()
        return { status: 200, contentType: 'text/html; charset=utf-8', body, headers: { 'cache-control': 'no-store' } }
      },
    },
    ...changes.map(changeRoute),
  ]
}
