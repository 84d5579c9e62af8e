// Templates of console pages: HTML with libraries of shared definitions.
// Source: prometheus web/web.go, template.go ExpandHTML.
import { escapeQuery } from '../../core/base/escapes.ts'
import type { ParsedTemplate, Template } from './expand.ts'
import { parseTemplate } from './expand.ts'
import type { TemplateEnv } from './functions.ts'
import { consoleFunctions } from './functions.ts'
import { escapeTemplate } from './html-template.ts'
import { sortedKeys } from './print.ts'
import type { Methods } from './value.ts'
import { ListValue, MapValue, StructValue } from './value.ts'

/** Prepended to each page, to declare the variables that consoles have. */
const variableDeclarations =
  '{{$rawParams := .RawParams }}{{$params := .Params}}{{$path := .Path}}{{$externalLabels := .ExternalLabels}}'

/** A library file, whose definitions can be called by name. */
export type ConsoleLibrary = Readonly<{ name: string; text: string }>

/**
 * Parses a page and its libraries and escapes them for HTML.
 * @returns the template, or the first problem with Go's message: `template: …` if it cannot be parsed,
 *   `html/template:…` if it is not safe HTML.
 */
export function parseConsole(
  name: string,
  text: string,
  libraries: readonly ConsoleLibrary[],
): ParsedTemplate<TemplateEnv> {
  return parseHtml(name, variableDeclarations + text, libraries)
}

/** Like parseConsole, without the variables of a console. */
export function parseHtml(
  name: string,
  text: string,
  libraries: readonly ConsoleLibrary[],
): ParsedTemplate<TemplateEnv> {
  const page = parseTemplate<TemplateEnv>(name, text, consoleFunctions)
  if (page.kind === 'failed') return page
  let template: Template<TemplateEnv> = page.template
  for (const library of libraries) {
    const parsed = parseTemplate(library.name, library.text, consoleFunctions, template)
    if (parsed.kind === 'failed') return parsed
    // Adds the library's definitions, but the page stays the template that is executed
    template = { ...parsed.template, name }
  }
  const escaped = escapeTemplate(template)
  if (escaped.kind === 'ok') return escaped
  return {
    kind: 'failed',
    problems: [{ message: escaped.message, offset: 0, line: 1, column: 1 }],
    message: escaped.message,
  }
}

/** Go's url.Values. */
const urlValuesMethods: Methods<MapValue> = {
  Get: { params: ['string'], call: (values, [name]) => valuesNamed(values, name as string)[0] ?? '' },
  Has: { params: ['string'], call: (values, [name]) => values.entries.has(name as string) },
  Encode: { params: [], call: encodeQuery },
}

function valuesNamed(values: MapValue, name: string): readonly string[] {
  const list = values.entries.get(name) as ListValue | undefined
  return (list?.items ?? []) as readonly string[]
}

function encodeQuery(values: MapValue): string {
  const pairs = sortedKeys(values).flatMap((name) =>
    valuesNamed(values, name).map((value) => `${escapeQuery(name)}=${escapeQuery(value)}`),
  )
  return pairs.join('&')
}

/**
 * The data of a console template. `.RawParams` has all values of the URL parameters, `.Params` the first value of each;
 * `path` has no slash at the start.
 */
export function consoleData(
  rawParams: ReadonlyMap<string, readonly string[]>,
  path: string,
  externalLabels: MapValue,
): StructValue {
  const firstValues = new Map(Array.from(rawParams, ([name, values]) => [name, values[0] ?? '']))
  const allValues = new Map(Array.from(rawParams, ([name, values]) => [name, new ListValue(values, '[]string')]))
  const valueOfMissingKey = new ListValue([], '[]string')
  return new StructValue(
    new Map<string, unknown>([
      ['RawParams', new MapValue(allValues, 'url.Values', valueOfMissingKey, urlValuesMethods)],
      ['Params', new MapValue(firstValues)],
      ['Path', path],
      ['ExternalLabels', externalLabels],
    ]),
    'struct { RawParams url.Values; Params map[string]string; Path string; ExternalLabels map[string]string }',
  )
}
