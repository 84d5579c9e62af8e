// Describes the paths of annotations.
import { annotationsPath } from '../../../../../protocols/http/dashboards/annotations.ts'
import { flag, integer, listOf, record, text, type Schema } from '../openapi-schemas.ts'
import { bareJson, inPath, optional, typeNamed, type ApiTopic, type Content } from './own-operation.ts'

const pathWithId = `${annotationsPath}/:id`
const id = [inPath('id', 'The id that was returned when the annotation was added.')]
const message = bareJson(typeNamed('AnnotationMessage'))
const bodyOf = (members: Readonly<Record<string, Schema>>): Content => bareJson(record(members, { open: true }))
const timesAndTags = { 'time?': integer, 'timeEnd?': integer, 'tags?': listOf(text) }

export const annotations: ApiTopic = {
  title: 'Annotations',
  description:
    "The paths and bodies are Grafana's. Times are in milliseconds; one below 10¹¹ is taken as seconds. Without an " +
    'access file, changes need `--web.enable-dashboard-editing` or `--web.enable-silences`. Changing the annotation ' +
    'of somebody else needs the right `edit`.',
  guide: 'deployments.md',
  operations: [
    {
      methods: ['POST'],
      path: annotationsPath,
      right: 'annotate',
      summary: 'Add an annotation',
      description: '`time` is now by default. With `dashboardUID` and `panelId`, no other graph shows it.',
      body: bodyOf({ text, ...timesAndTags, 'dashboardUID?': text, 'panelId?': integer }),
      response: bareJson(typeNamed('AddedAnnotation')),
    },
    {
      methods: ['POST'],
      path: `${annotationsPath}/graphite`,
      right: 'annotate',
      summary: "Add an annotation in Graphite's format",
      description: '`when` is in seconds. `data` becomes the second line of the text.',
      body: bodyOf({ what: text, 'data?': text, 'when?': integer, 'tags?': listOf(text) }),
      response: bareJson(typeNamed('AddedAnnotation')),
    },
    {
      methods: ['GET'],
      path: annotationsPath,
      right: 'read',
      summary: 'List annotations',
      description: 'The newest come first.',
      parameters: [
        optional('from', 'Only those that end at or after this time.', integer),
        optional('to', 'Only those that begin at or before this time.', integer),
        optional('tags', 'Only those with all of these tags. `env` also selects `env:prod`.', listOf(text)),
        optional('matchAny', 'With `true`, one of the tags is enough.', flag),
        optional('dashboardUID', 'Only those of this dashboard.'),
        optional('panelId', 'Only those of this panel.', integer),
        optional('limit', 'Default: 100.', integer),
      ],
      response: bareJson(listOf(typeNamed('Annotation'))),
    },
    {
      methods: ['GET'],
      path: pathWithId,
      right: 'read',
      summary: 'Show an annotation',
      parameters: id,
      response: bareJson(typeNamed('Annotation')),
    },
    {
      methods: ['PATCH'],
      path: pathWithId,
      right: 'annotate',
      summary: 'Change a part of an annotation',
      parameters: id,
      body: bodyOf({ 'text?': text, ...timesAndTags }),
      response: message,
    },
    {
      methods: ['PUT'],
      path: pathWithId,
      right: 'annotate',
      summary: 'Replace the text and tags of an annotation',
      parameters: id,
      body: bodyOf({ text, ...timesAndTags }),
      response: message,
    },
    {
      methods: ['DELETE'],
      path: pathWithId,
      right: 'annotate',
      summary: 'Delete an annotation',
      parameters: id,
      response: message,
    },
  ],
}
