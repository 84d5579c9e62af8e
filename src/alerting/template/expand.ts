// Parses and expands templates.
//
// Templates are executed synchronously. If a function such as `query` needs data from outside, the execution stops with
// a "question", such as the query's expression. Once that is answered, the template is executed again from the start,
// with all answers so far. It gets the same answers as before, so it reaches the same point and continues. Nearly all
// templates ask no questions, and never wait.
//
// A body is one named template: a whole text, or a `define` in it. `E` is the environment that the functions get.
import { isEmptyBody, type TemplateBody } from './ast.ts'
import { builtins } from './builtins.ts'
import type { Answer, Budget, ExecutionLimits, Filters } from './execute.ts'
import { Execution, ExecutionError, Unanswered } from './execute.ts'
import { messageOf } from '../../core/base/errors.ts'
import type { TemplateProblem } from './parse.ts'
import { parseBodies } from './parse.ts'
import type { FunctionTable } from './value.ts'

/** A set of bodies that can call each other by name. Never changes. */
export type Template<E> = Readonly<{
  name: string
  bodies: ReadonlyMap<string, TemplateBody>
  functions: FunctionTable<E>
  /** For HTML templates: the escapers of each action. Empty for text templates. */
  filters: Filters
}>

export type ParsedTemplate<E> = Readonly<
  | { kind: 'ok'; template: Template<E> }
  | { kind: 'failed'; problems: readonly [TemplateProblem, ...TemplateProblem[]]; message: string }
>

/**
 * Parses a text. Never throws.
 * @param name name of the text in messages and for `template`.
 * @param base existing bodies, which definitions in the text replace.
 * @returns the template, or the problem with its message in Go's words: `template: name:line: …`.
 */
export function parseTemplate<E>(
  name: string,
  text: string,
  functions: FunctionTable<E>,
  base: Template<E> | null = null,
): ParsedTemplate<E> {
  const { bodies, problems } = parseBodies({ name, text }, (word) => functions.has(word) || builtins.has(word))
  const [first, ...others] = problems
  if (first !== undefined) {
    return {
      kind: 'failed',
      problems: [first, ...others],
      message: `template: ${name}:${first.line}: ${first.message}`,
    }
  }

  const mergedBodies = new Map(base?.bodies)
  for (const body of bodies) {
    // Empty bodies replace nothing. So a text with only definitions does not hide a body with its name,
    // and an empty definition does not hide an earlier one
    if (mergedBodies.has(body.name) && isEmptyBody(body.root)) continue
    mergedBodies.set(body.name, body)
  }
  return { kind: 'ok', template: { name, bodies: mergedBodies, functions, filters: base?.filters ?? new Map() } }
}

export type ExpandLimits = ExecutionLimits & Readonly<{ questionsMax: number; timeoutMs: number }>

export const defaultExpandLimits: ExpandLimits = {
  outputMax: 16 << 20,
  stepsMax: 5_000_000,
  depthMax: 1_000,
  questionsMax: 1_000,
  timeoutMs: 30_000,
}

export type ExpandOptions<E> = Readonly<{
  env: E
  data: unknown
  /** Answers a question. If it rejects, this becomes the error of the function. */
  answer: (question: string) => Promise<unknown>
  /** A monotonic clock in ms, for the time limit. */
  monotonicMs: () => number
  limits?: ExpandLimits
}>

/**
 * The text, or the reason why there is none. `message` starts with `template: …` if the error has a position in the
 * template. `isTooLong`: the output has exceeded its limit, so the template may work with less data.
 * `isInvalid`: the template has invalid syntax or an unknown name, so other values would not help.
 */
export type Expansion = Readonly<
  { kind: 'ok'; text: string } | { kind: 'failed'; message: string; isTooLong?: true; isInvalid?: true }
>

/** Expands without waiting. Returns null if the template asks a question; then `expand` must be used. */
export function expandNow<E>(template: Template<E>, options: Omit<ExpandOptions<E>, 'answer'>): Expansion | null {
  const limits = options.limits ?? defaultExpandLimits
  const noAnswers = new Map<string, Answer>()
  const result = run(template, options, noAnswers, limits, newBudget(options.monotonicMs, limits))
  return result.kind === 'unanswered' ? null : result
}

/** Expands a template. Rejects only because of bugs. */
export async function expand<E>(template: Template<E>, options: ExpandOptions<E>): Promise<Expansion> {
  const limits = options.limits ?? defaultExpandLimits
  const budget = newBudget(options.monotonicMs, limits)
  const answers = new Map<string, Answer>()
  for (;;) {
    const result = run(template, options, answers, limits, budget)
    if (result.kind !== 'unanswered') return result
    if (answers.size >= limits.questionsMax) {
      return {
        kind: 'failed',
        message: `template: ${template.name}: more than ${limits.questionsMax} different queries`,
      }
    }
    try {
      answers.set(result.question, { kind: 'ok', value: await options.answer(result.question) })
    } catch (thrown) {
      answers.set(result.question, { kind: 'failed', message: messageOf(thrown) })
    }
  }
}

function newBudget(monotonicMs: () => number, limits: ExpandLimits): Budget {
  const deadlineMs = monotonicMs() + limits.timeoutMs
  return { steps: limits.stepsMax, isOutOfTime: () => monotonicMs() > deadlineMs }
}

function run<E>(
  template: Template<E>,
  options: Omit<ExpandOptions<E>, 'answer'>,
  answers: ReadonlyMap<string, Answer>,
  limits: ExpandLimits,
  budget: Budget,
): Expansion | Readonly<{ kind: 'unanswered'; question: string }> {
  const main = template.bodies.get(template.name)
  if (main === undefined)
    return {
      kind: 'failed',
      message: `template: ${template.name}: "${template.name}" is an incomplete or empty template`,
    }

  const execution = new Execution(
    template.bodies,
    main,
    template.functions,
    options.env,
    answers,
    limits,
    budget,
    template.filters,
  )
  try {
    return { kind: 'ok', text: execution.run(options.data) }
  } catch (thrown) {
    if (thrown instanceof Unanswered) return { kind: 'unanswered', question: thrown.question }
    if (thrown instanceof ExecutionError)
      return {
        kind: 'failed',
        message: thrown.message,
        ...(execution.isTooLong && { isTooLong: true }),
        ...(execution.hasUnknownName && { isInvalid: true }),
      }
    // The JavaScript stack has overflowed before the depth limit was reached
    if (thrown instanceof RangeError)
      return { kind: 'failed', message: `template: ${template.name}: exceeded maximum template depth` }
    throw thrown
  }
}
