import { expect, it } from 'vitest'
import { ociUrl } from '../../../../src/core/cloud/oci-regions.ts'

it.each([
  ['phx', 'us-phoenix-1.oraclecloud.com'],
  ['IAD', 'us-ashburn-1.oraclecloud.com'],
  ['ltn', 'uk-gov-london-1.oraclegovcloud.uk'],
  ['yul', 'ca-montreal-1.oraclecloud.com'],
  ['sin', 'ap-singapore-1.oraclecloud.com'],
  ['ord', 'us-chicago-1.oraclecloud.com'],
  ['tus', 'us-gov-phoenix-1.oraclegovcloud.com'],
  ['bgy', 'eu-dcc-milan-1.oraclecloud14.com'],
  ['eu-zurich-1', 'eu-zurich-1.oraclecloud.com'],
  ['cloud.example', 'cloud.example'],
])('region %s is at %s', (name, place) => expect(ociUrl('iaas', name, {})).toBe(`https://iaas.${place}`))
