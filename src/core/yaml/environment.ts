// Replaces `${env:NAME}` and `${env:NAME:-default}` in the values of a parsed file, for --config.expand-env.
// The file is parsed first, so quotes, colons and line breaks in a variable cannot change its structure.
import { Secret } from '../base/secret.ts'
import type { Steps } from '../base/steps.ts'
import { expandedTag } from './scalar.ts'
import type { YamlNode, YamlPair, YamlProblem, YamlScalar, YamlTree } from './tree.ts'

export type Environment = (name: string) => string | undefined

type ExpandOptions = Readonly<{
  file: string
  env: Environment
  /** Escapes inserted text for a setting in which `$` has a meaning of its own. */
  escape?: (text: string, path: string) => string
}>

/**
 * Finds the escape `$${env:`, a complete reference, or the beginning of an invalid one. Only a complete reference has
 * the groups: the name, and the default if there is one.
 */
const references = /\$\$\{env:|\$\{env:(?:([A-Za-z_]\w*)(?::-([^{}]*))?\})?/g
const syntaxAdvice =
  'invalid reference to the environment: write ${env:NAME}, or ${env:NAME:-default} without braces in the default'
const problemsMax = 100

/**
 * Returns a tree with replaced values, in steps between which other work can run. Keys stay as they are, and inserted
 * text is not searched again. No problem contains the value of a variable.
 */
export function* expandEnvironment(
  tree: YamlTree,
  { file, env, escape = (text) => text }: ExpandOptions,
): Steps<YamlTree> {
  const problems: YamlProblem[] = [...tree.problems]

  function expandScalar(node: YamlScalar, path: string): YamlScalar {
    if (!node.text.includes('${env:')) return node

    const reportAndOmit = (message: string): string => {
      if (problems.length < problemsMax) problems.push({ file, ...tree.place(node.at), path, message })
      return ''
    }
    const text = node.text.replace(references, (reference, name?: string, fallback?: string) => {
      if (reference.startsWith('$$')) return escape(reference.slice(1), path)
      if (name === undefined) return reportAndOmit(syntaxAdvice)

      // As in a shell, the default also replaces an empty value
      const value = fallback === undefined ? env(name) : env(name) || fallback
      return value === undefined ? reportAndOmit(`environment variable ${name} is not set`) : escape(value, path)
    })
    // The tag marks the text as coming from the environment, so that error messages do not quote it
    return { ...node, text, plain: false, tag: expandedTag, variables: referencedNames(node.text) }
  }

  function* expand(node: YamlNode, path: string): Steps<YamlNode> {
    if (node.kind === 'scalar') return expandScalar(node, path)

    if (node.kind === 'list') {
      const items: YamlNode[] = []
      for (const [i, item] of node.items.entries()) items.push(yield* expand(item, `${path}[${i}]`))
      yield
      return { ...node, items }
    }

    const pairs: YamlPair[] = []
    for (const { key, value } of node.pairs) {
      const valuePath = path === '' ? key.text : `${path}.${key.text}`
      pairs.push({ key, value: yield* expand(value, valuePath) })
    }
    return { ...node, pairs }
  }

  const rootPath = ''
  return { ...tree, root: yield* expand(tree.root, rootPath), problems }
}

const referencedNames = (text: string): string[] => [...text.matchAll(references)].flatMap(([, name]) => name ?? [])

/** The names of the variables in the text of a file, except for lines that are comments. */
export function variableNamesIn(text: string): string[] {
  if (!text.includes('${env:')) return []
  const withoutCommentLines = text.replace(/^[ \t]*#.*/gm, '')
  return referencedNames(withoutCommentLines)
}

/**
 * The values of the variables that a file refers to, as one text for comparisons. Nodes of different releases compare
 * its checksum, so the format must not change.
 */
export function variableValuesIn(text: string, env: Environment): Secret {
  const values = variableNamesIn(text).map((name) => `${env(name) ?? ''}\0`)
  return new Secret(values.join(''))
}
