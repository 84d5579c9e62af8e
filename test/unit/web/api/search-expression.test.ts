// search_expr: what it means, how it scores and what is refused. The refusals are worded as in Prometheus 3.17.
import { expect, it } from 'vitest'
import { expressionScorer, parseSearchExpression } from '../../../../src/web/api/prometheus/search-expression.ts'

const how = { algorithm: 'jarowinkler', threshold: 0, caseSensitive: true }
const values = ['http_requests_total', 'http_request_bucket', 'grpc_requests_total', 'node_load1']
const found = (expression) => {
  const score = expressionScorer(parseSearchExpression(expression), how)
  return values.filter((value) => score(value) !== null)
}

it.each([
  ['http', ['http_requests_total', 'http_request_bucket']],
  ['http AND NOT bucket', ['http_requests_total']],
  ['http and total or node', ['http_requests_total', 'node_load1']],
  ['total AND (http OR grpc)', ['http_requests_total', 'grpc_requests_total']],
  ['total AND NOT (http OR node)', ['grpc_requests_total']],
  ['requests AND NOT (http AND total)', ['grpc_requests_total']],
  ['NOT NOT node', ['node_load1']],
  ['"s_total" AND NOT "grpc"', ['http_requests_total']],
  ['"and"', []],
])('%s', (expression, want) => {
  expect(found(expression)).toEqual(want)
})

it('scores by the best mean of words that must be there', () => {
  const score = (expression, value) => expressionScorer(parseSearchExpression(expression), how)(value)
  // `b` stands at the end, which gives 0.1
  expect(score('a AND b', 'a__b')).toBeCloseTo(0.55)
  expect(score('(a OR a AND b) AND a', 'a__b')).toBe(1)
  expect(score('b OR a AND NOT c', 'a__b')).toBe(1)
  expect(score('b AND (b OR a AND a AND a)', 'a__b')).toBeCloseTo(3.1 / 4)
})

it.each([
  ['', 'expected term or (, got end of expression at position 0'],
  ['a b', 'unexpected term "b" at position 2'],
  ['a AND OR b', 'expected term or (, got OR at position 6'],
  ['(a', 'expected ), got end of expression at position 2'],
  ['ü a"b', 'unexpected quote at position 4'],
  ['""', 'empty quoted term at position 0'],
  ['"a', 'unterminated quoted term at position 0'],
  ['"a\\b"', 'invalid escape at position 2'],
  ['NOT a', 'every accepting path must require a positive term'],
  ['a OR NOT b', 'every accepting path must require a positive term'],
  [`${'('.repeat(17)}a`, 'nesting depth exceeds maximum of 16 at position 16'],
  [Array(33).fill('a').join(' OR '), 'term count exceeds maximum of 32 at position 160'],
  ['a'.repeat(4097), 'length 4097 exceeds maximum of 4096 bytes'],
])('refuses %.40s', (expression, problem) => {
  expect(() => parseSearchExpression(expression)).toThrow(`invalid search_expr: search expression: ${problem}`)
})
