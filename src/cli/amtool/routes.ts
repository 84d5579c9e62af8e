// `promhive amtool config routes show` draws the routing tree, and `config routes test` finds an alert's receivers.
import { matchesAll, printMatchers } from '../../alerting/alertmanager/matching/matchers.ts'
import { Route } from '../../alerting/alertmanager/routing/route.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { labelsFromObject } from '../../core/model/labels.ts'
import type { Labels } from '../../core/model/labels.ts'
import { readConfiguration } from './configuration.ts'
import { parsePairs } from './matchers.ts'
import type { Session } from './session.ts'

type Branch = { text: string; branches: Branch[] }

const nameOf = (route: Route): string => (route.matchers.length === 0 ? 'default-route' : printMatchers(route.matchers))

function wholeTree(route: Route): Branch {
  const text = `${nameOf(route)}${route.continue ? '  continue: true' : ''}  receiver: ${route.receiver}`
  return { text, branches: route.routes.map(wholeTree) }
}

/** The tree of the routes that an alert takes. Only its leaves name their receivers. */
function matchingTree(route: Route, labels: Labels): Branch {
  const branches: Branch[] = []
  for (const child of route.routes) {
    if (!matchesAll(child.matchers, labels)) continue
    branches.push(matchingTree(child, labels))
    if (!child.continue) break
  }
  return { text: branches.length === 0 ? `${nameOf(route)}  receiver: ${route.receiver}` : nameOf(route), branches }
}

function drawTree(root: Branch): string {
  const lines = ['.']
  const draw = (siblings: readonly Branch[], indent = ''): void => {
    for (const [i, { text, branches }] of siblings.entries()) {
      const isLast = i === siblings.length - 1
      lines.push(`${indent}${isLast ? '└── ' : '├── '}${text}`)
      // Like amtool, this follows the vertical line with two no-break spaces
      draw(branches, `${indent}${isLast ? '    ' : '│\u00a0\u00a0 '}`)
    }
  }
  draw([root])
  return `${lines.join('\n')}\n`
}

export async function showRoutes(configFile: string, session: Session): Promise<void> {
  const { route } = await readConfiguration(configFile, session)
  session.io.print(`Routing tree:\n${drawTree(wholeTree(new Route(route)))}`)
}

/** `configFile` is '' to ask the server. `receivers` are the expected ones, separated by commas; '' accepts any. */
export type RouteTest = Readonly<{ configFile: string; receivers: string; tree: boolean }>

/** Prints the receivers of an alert with these labels. @returns whether they are the expected ones. */
export async function testRoutes(
  words: readonly string[],
  { configFile, receivers: expectedReceivers, tree }: RouteTest,
  session: Session,
): Promise<boolean> {
  const { route } = await readConfiguration(configFile, session)
  const root = new Route(route)
  const labels = labelsFromObject(parsePairs(words, session.mode, 'Labels'))
  if (tree) session.io.print(`Matching routes:\n${drawTree(matchingTree(root, labels))}\n`)

  const found = root
    .match(labels)
    .map(({ receiver }) => receiver)
    .join(',')
  session.io.print(found)
  if (expectedReceivers === '' || expectedReceivers === found) return true
  session.io.print('WARNING: Expected receivers did not match resolved receivers.')
  return false
}

/** The entry of a receiver. If there is none, throws an error that lists the existing receivers. */
export function receiverNamed<R extends Readonly<{ name: string }>>(receivers: readonly R[], name: string): R {
  const found = receivers.find((receiver) => receiver.name === name)
  if (found !== undefined) return found
  const names = receivers.map((receiver) => receiver.name).join(', ')
  throw new PromhiveError(
    'NOT_FOUND',
    `there is no receiver ${JSON.stringify(name)}: the configuration has ${names === '' ? 'none' : names}`,
  )
}
