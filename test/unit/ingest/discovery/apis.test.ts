import { nodeClouds } from '../../../../src/core/ports/node/clouds/clouds.ts'
import { apiExamples } from '../../../support/discovery/apis/all.ts'
import { checkExamples } from '../../../support/discovery/examples.ts'

// Virtual time does not wait for an import
await nodeClouds().azure()

checkExamples(apiExamples)
