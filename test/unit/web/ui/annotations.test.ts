import { expect, it } from 'vitest'
import { checkAnnotation } from '../../../../src/alerting/rules/selectors/needs.ts'
import { targetDownAnnotation } from '../../../../src/core/model/alerts/outage.ts'
import { problemAnnotation } from '../../../../src/core/model/alerts/problem.ts'
import { isForServer } from '../../../../src/web/ui/alerts/annotation-text.ts'

it('hides the annotations by which built-in rules instruct the server', () => {
  const names = ['summary', checkAnnotation, targetDownAnnotation, problemAnnotation, 'target_changed']
  expect(names.filter((name) => !isForServer(name))).toEqual(['summary', 'target_changed'])
})
