import { apiExamples } from '../../../support/discovery/apis/all.ts'
import { checkExamples } from '../../../support/discovery/examples.ts'

checkExamples(apiExamples)
