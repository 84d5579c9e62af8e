// Describes the paths for what users save: rule groups and dashboards.
//
// The OpenAPI document and docs/reference/api.md are generated from these topics.
import { described, envelope, integer, listOf, oneOfTexts, record, text } from '../openapi-schemas.ts'
import {
  anyOf,
  bareJson,
  configApi,
  data,
  header,
  inPath,
  number,
  optional,
  required,
  typeNamed,
  type ApiTopic,
} from './own-operation.ts'

const ifMatch = header('If-Match', 'The ETag of the version that is replaced.')
const version = optional('version', 'Returns the text of this version instead of the list.')
const versions = listOf(typeNamed('VersionData'))

const ruleNamespace = inPath('namespace', 'The namespace of the group.')
const documents = data(listOf(record({ tenant: text, kind: text, name: text, author: text, timeMs: number })))

export const savedRules: ApiTopic = {
  title: 'Saved rules',
  description: 'These paths add to the ruler API of Mimir at `/config/v1/rules`, which saves whole groups.',
  guide: 'self-service.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/saved_rules',
      right: 'read',
      summary: 'List saved rule groups',
      description: '`problem` says why a group is not evaluated.',
      response: data(listOf(typeNamed('SavedGroupData'))),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/saved_rules/:namespace',
      right: 'configure',
      needs: configApi,
      summary: 'Save one rule',
      description: 'The body is a group with one rule. If the group exists, the rule is added to it.',
      parameters: [
        ruleNamespace,
        optional('index', 'Replaces the rule at this position, from 0. Requires `If-Match`.', integer),
        ifMatch,
      ],
      body: { 'application/yaml': text },
      response: data(typeNamed('SavedRuleData')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/saved_rules/:namespace/:group',
      right: 'configure',
      needs: configApi,
      summary: 'List the versions of a rule group',
      description: 'Also works for a deleted group.',
      parameters: [ruleNamespace, inPath('group', 'The name of the group.'), version],
      response: { ...data(versions), 'application/yaml': text },
    },
    {
      methods: ['DELETE'],
      path: '/api/promhive/saved_rules/:namespace/:group',
      right: 'configure',
      needs: configApi,
      summary: 'Delete one rule',
      description: 'A group that has nothing else is deleted too.',
      parameters: [
        ruleNamespace,
        inPath('group', 'The name of the group.'),
        required('index', 'The position of the rule, from 0.', integer),
        { ...ifMatch, required: true },
      ],
      response: data(record({ version: text })),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/saved_documents',
      right: 'admin',
      summary: 'List what tenants have saved',
      description: 'Lists rule groups, routes and dashboards.',
      parameters: [optional('tenant', 'Only those of this tenant.')],
      response: documents,
    },
    {
      methods: ['DELETE'],
      path: '/api/promhive/saved_documents',
      right: 'admin',
      needs: configApi,
      summary: 'Remove all that a tenant has saved',
      description: 'Returns what was removed. The admin API also allows this.',
      parameters: [required('tenant', 'The name of the tenant.')],
      response: documents,
    },
  ],
}

const editingFlag = '--web.enable-dashboard-editing'
const uid = required('uid', 'The `uid` of the dashboard.')
// `not` excludes the envelope, which some of the same paths return too
const grafanaFile = described(
  { type: 'object', not: { required: ['status', 'data'] } },
  'A dashboard in the format of Grafana, without an envelope.',
)

export const dashboards: ApiTopic = {
  title: 'Dashboards',
  description: 'Dashboards are saved in the format of Grafana.',
  guide: 'web.md',
  operations: [
    {
      methods: ['GET'],
      path: '/api/promhive/dashboards',
      right: 'read',
      summary: 'List dashboards',
      parameters: [optional('metric', 'Only dashboards that show one of these metrics.', listOf(text))],
      response: data(typeNamed('DashboardList')),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/dashboards_with_data',
      right: 'read',
      summary: 'List dashboards that have data',
      description: 'Lists those whose metrics have samples in the last hour, and then those of jobs.',
      response: data(listOf(typeNamed('ListedDashboard'))),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/dashboard',
      right: 'read',
      summary: 'Open a dashboard',
      description: 'Returns it in the form that the web application draws.',
      parameters: [uid, optional('file', '`1` returns a file for Grafana instead.', oneOfTexts('1'))],
      response: bareJson(anyOf(envelope(typeNamed('DashboardData')), grafanaFile)),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/dashboard/source',
      right: 'read',
      summary: 'Read the source of a dashboard',
      description: 'Returns its JSON as it was written. The header `ETag` has its version.',
      parameters: [uid],
      response: bareJson(grafanaFile),
    },
    {
      methods: ['PUT'],
      path: '/api/promhive/dashboard/source',
      right: 'edit',
      needs: editingFlag,
      summary: 'Save a dashboard',
      description:
        'Requires one of the two headers. Responds with 412 if the dashboard has changed since that version.',
      parameters: [
        uid,
        ifMatch,
        header('If-None-Match', '`*` creates a new dashboard.'),
        optional('resolve', '`1` ends a conflict between the versions of two nodes.', oneOfTexts('1')),
      ],
      body: bareJson(grafanaFile),
      response: data(record({ version: text })),
    },
    {
      methods: ['DELETE'],
      path: '/api/promhive/dashboard/source',
      right: 'edit',
      needs: editingFlag,
      summary: 'Delete a dashboard',
      parameters: [uid, { ...ifMatch, required: true }],
      response: data(record({ version: text })),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/dashboard/versions',
      right: 'edit',
      needs: editingFlag,
      summary: 'List the versions of a dashboard',
      description: 'Also works for a deleted dashboard.',
      parameters: [uid, version],
      response: bareJson(anyOf(envelope(versions), grafanaFile)),
    },
    {
      methods: ['GET'],
      path: '/api/promhive/dashboard/deleted',
      right: 'edit',
      needs: editingFlag,
      summary: 'List deleted dashboards',
      description: 'The last 50. To restore one, save the text of its `version` as a new dashboard with its `uid`.',
      response: data(listOf(typeNamed('DeletedDashboard'))),
    },
    {
      methods: ['POST'],
      path: '/api/promhive/dashboard/draft',
      right: 'edit',
      needs: editingFlag,
      summary: 'Preview edits of a dashboard',
      description: 'Applies edits to the text of a dashboard, and returns the result without saving it.',
      body: bareJson(typeNamed('DraftRequest')),
      response: data(typeNamed('DraftData')),
    },
  ],
}
