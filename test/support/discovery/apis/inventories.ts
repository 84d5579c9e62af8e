// Programs that manage machines and know what runs on them.
import { expect } from 'vitest'
import type { Example } from '../examples.ts'

const struct = (fields: Record<string, string>) =>
  `<value><struct>${Object.entries(fields)
    .map(([name, value]) => `<member><name>${name}</name><value>${value}</value></member>`)
    .join('')}</struct></value>`
const answer = (value: string) => `<methodResponse><params><param>${value}</param></params></methodResponse>`
const list = (...items: string[]) => answer(`<value><array><data>${items.join('')}</data></array></value>`)

export const inventoryExamples: readonly Example[] = [
  {
    name: 'puppetdb: parameters of parameters',
    section: 'puppetdb_sd_configs: [{url: "http://puppet:8080", query: "resources{}", include_parameters: true}]',
    answers: {
      'http://puppet:8080/pdb/query/v4': [
        {
          certname: 'a.example',
          resource: 'r',
          type: 'Class',
          title: 'T',
          exported: true,
          tags: ['x', 'y'],
          parameters: {
            port: 9100,
            below: 999_999,
            million: 1_000_000,
            memory: 16_777_216,
            tiny: 0.00001,
            big: 1e21,
            list: ['a', true],
            map: { 'in-ner': 'v' },
            none: null,
          },
        },
      ],
    },
    targets: [
      'a.example:80{_certname=a.example,_exported=true,_parameter_below=999999,_parameter_big=1e+21,_parameter_list=a,true,_parameter_map_in_ner=v,_parameter_memory=1.6777216e+07,_parameter_million=1e+06,_parameter_port=9100,_parameter_tiny=1e-05,_query=resources{},_resource=r,_tags=,x,y,,_title=T,_type=Class}',
    ],
  },
  {
    name: 'uyuni: XML-RPC',
    section: 'uyuni_sd_configs: [{server: "http://uyuni:8080", username: u, password: "a<b"}]',
    answers: {
      'http://uyuni:8080/rpc/api': (body: string) => {
        if (body.includes('auth.login')) return answer('<value>token</value>')
        if (body.includes('listSystemGroups'))
          return list(
            struct({
              id: '<i4>7</i4>',
              system_groups: `<array><data>${struct({ id: '<i4>1</i4>', name: 'web' })}${struct({ name: 'prod' })}</data></array>`,
            }),
          )
        if (body.includes('listEndpoints'))
          return list(
            struct({
              system_id: '<i4>7</i4>',
              endpoint_name: 'node',
              port: '<int>9100</int>',
              exporter_name: 'node_exporter',
              tls_enabled: '<boolean>1</boolean>',
            }),
          )
        return list(struct({ system_id: '<i4>7</i4>', hostname: 'web1', primary_fqdn: 'web1.example' }))
      },
    },
    targets: [
      'web1:9100{_endpoint_name=node,_exporter=node_exporter,_groups=web,prod,_minion_hostname=web1,_primary_fqdn=web1.example,_scheme=https,_system_id=7}',
    ],
    asked(requests) {
      expect(new TextDecoder().decode(requests[0]!.body)).toContain('<value><string>a&lt;b</string></value>')
    },
  },
]
