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

/** Finds the escape `$${env:`, a complete reference, or the beginning of an invalid one. */
const references = /\$\$\{env:|\$\{env:(?:([A-Za-z_]\w*)(?::-([^{}]*))?\})?/g
const syntaxAdvice =
  'invalid reference to the environment: write ${env:NAME}, or ${env:NAME:-default} without braces in the default'
const problemsMax = 100

/** Keys stay as they are, and inserted text is not searched again. No problem contains the value of a variable. */
export function* expandEnvironment(
  tree: YamlTree,
  { file, env, escape = (text) => text }: ExpandOptions,
): Steps<YamlTree> {
  const problems: YamlProblem[] = [...tree.problems]

  function expandScalar(node: YamlScalar, path: string): YamlScalar {
    if (!node.text.includes('${env:')) return node

    const refuse = (message: string): string => {
      if (problems.length < problemsMax) problems.push({ file, ...tree.place(node.at), path, message })
      return ''
    }
    const text = node.text.replace(references, (found, name?: string, fallback?: string) => {
      if (found.startsWith('$$')) return escape(found.slice(1), path)
      if (name === undefined) return refuse(syntaxAdvice)

      // As in a shell, the default also replaces an empty value
      const value = fallback === undefined ? env(name) : env(name) || fallback
      return value === undefined ? refuse(`environment variable ${name} is not set`) : escape(value, path)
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
    for (const { key, value } of node.pairs)
      pairs.push({ key, value: yield* expand(value, path === '' ? key.text : `${path}.${key.text}`) })
    return { ...node, pairs }
  }

  return { ...tree, root: yield* expand(tree.root, ''), problems }
}

const referencedNames = (text: string): string[] => [...text.matchAll(references)].flatMap(([, name]) => name ?? [])

/** The names of the variables in the text of a file, except for lines that are comments. */
export function variableNamesIn(text: string): string[] {
  return text.includes('${env:') ? referencedNames(text.replace(/^[ \t]*#.*/gm, '')) : []
}

/**
 * The values of the variables that a file refers to, as one text for comparisons. Nodes of different releases compare
 * its checksum, so the format must not change.
 */
export function variableValuesIn(text: string, env: Environment): Secret {
  const values = variableNamesIn(text).map((name) => `${env(name) ?? ''}\0`)
  return new Secret(values.join(''))
}
