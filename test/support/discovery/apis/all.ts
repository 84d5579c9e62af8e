// Examples for the mechanisms of discovery that poll an API.
import type { Example } from '../examples.ts'
import { awsExamples } from './aws.ts'
import { cloudExamples } from './clouds.ts'
import { inventoryExamples } from './inventories.ts'
import { largeCloudExamples } from './large-clouds.ts'
import { ociExamples } from './oci.ts'
import { orchestratorExamples } from './orchestrators.ts'

export const apiExamples: readonly Example[] = [
  ...awsExamples,
  ...cloudExamples,
  ...inventoryExamples,
  ...largeCloudExamples,
  ...ociExamples,
  ...orchestratorExamples,
]
