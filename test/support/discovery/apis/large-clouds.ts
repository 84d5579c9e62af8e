// Clouds that want a login first.
import { expect } from 'vitest'
import type { Example } from '../examples.ts'

const keystone = {
  token: {
    expires_at: '2033-01-01T00:00:00.000000Z',
    catalog: ['compute', 'network', 'load-balancer'].map((type) => ({
      type,
      endpoints: [
        {
          interface: 'public',
          region: 'r',
          region_id: 'r',
          url: `http://${type}:8080${type === 'compute' ? '/v2.1' : ''}`,
        },
      ],
    })),
  },
}
const openstack = (role: string) =>
  `openstack_sd_configs: [{role: ${role}, region: r, identity_endpoint: "http://keystone:8080/v3", username: u, password: p, project_name: pr, domain_name: Default, port: 9100}]`
const arm = 'https://management.azure.com'
const group = `${arm}/subscriptions/sub/resourceGroups/rg/providers/Microsoft.Compute`
const nic = (ip: string) => ({
  properties: {
    primary: true,
    ipConfigurations: [
      { properties: { privateIPAddress: ip, publicIPAddress: { properties: { ipAddress: '192.0.2.1' } } } },
    ],
  },
})
const vm = (id: string, nicId: string) => ({
  id,
  name: 'web',
  location: 'westeurope',
  tags: { 'a b': 'c' },
  properties: {
    networkProfile: { networkInterfaces: [{ id: nicId }] },
    hardwareProfile: { vmSize: 'B1s' },
    storageProfile: { osDisk: { osType: 'Linux' } },
    osProfile: { computerName: 'web' },
  },
})

export const largeCloudExamples: readonly Example[] = [
  {
    name: 'gce: with the service account of the machine',
    omitsEmptyLists: true,
    section: 'gce_sd_configs: [{project: p, zone: z, filter: "name=web*"}]',
    answers: {
      'http://metadata:8080/computeMetadata/v1/instance/service-accounts/default/token': {
        access_token: 't',
        expires_in: 3600,
      },
      'https://compute.googleapis.com/compute/v1/projects/p/zones/z/instances': {
        items: [
          {
            id: '7594321870000000001',
            name: 'web1',
            status: 'RUNNING',
            zone: 'https://x/z',
            machineType: 'https://x/e2',
            labels: { env: 'prod' },
            tags: { items: ['http'] },
            metadata: { items: [{ key: 'a-b', value: 'c' }] },
            networkInterfaces: [
              {
                name: 'nic0',
                network: 'n',
                networkIP: '10.0.0.2',
                accessConfigs: [{ type: 'ONE_TO_ONE_NAT', natIP: '192.0.2.2' }],
              },
            ],
          },
        ],
      },
    },
    environment: { GCE_METADATA_HOST: 'metadata:8080', HOME: '/nowhere' },
    targets: [
      '10.0.0.2:80{_instance_id=7594321870000000001,_instance_name=web1,_instance_status=RUNNING,_interface_ipv4_nic0=10.0.0.2,_label_env=prod,_machine_type=https://x/e2,_metadata_a_b=c,_network=n,_private_ip=10.0.0.2,_project=p,_public_ip=192.0.2.2,_tags=,http,,_zone=https://x/z}',
    ],
    asked(requests) {
      expect(requests[1]!.headers['authorization']).toBe('Bearer t')
    },
  },
  {
    name: 'azure: machines and those of scale sets',
    section: 'azure_sd_configs: [{subscription_id: sub, tenant_id: t, client_id: c, client_secret: s, port: 9100}]',
    answers: {
      'https://login.microsoftonline.com/t/oauth2/v2.0/token': { access_token: 'tok', expires_in: 3600 },
      [`${arm}/subscriptions/sub/providers/Microsoft.Compute/virtualMachines`]: {
        value: [
          vm('/subscriptions/sub/resourceGroups/rg/providers/Microsoft.Compute/virtualMachines/web', '/nic/1'),
          vm('/off', '/nic/off'),
        ],
      },
      [`${arm}/subscriptions/sub/providers/Microsoft.Compute/virtualMachines?api-version=2024-07-01&statusOnly=true`]: {
        value: [
          {
            id: '/SUBSCRIPTIONS/sub/resourceGroups/rg/providers/Microsoft.Compute/virtualMachines/WEB',
            properties: {
              instanceView: { statuses: [{ code: 'ProvisioningState/succeeded' }, { code: 'PowerState/running' }] },
            },
          },
        ],
      },
      [`${arm}/subscriptions/sub/providers/Microsoft.Compute/virtualMachineScaleSets`]: {
        value: [
          {
            id: '/subscriptions/sub/resourceGroups/rg/providers/Microsoft.Compute/virtualMachineScaleSets/set',
            name: 'set',
          },
        ],
      },
      [`${group}/virtualMachineScaleSets/set/virtualMachines`]: {
        value: [vm('/subscriptions/sub/resourceGroups/rg/x/0', '/nic/2')],
      },
      [`${arm}/nic/1`]: nic('10.0.0.1'),
      [`${arm}/nic/2`]: nic('10.0.0.2'),
      [`${arm}/nic/off`]: { properties: { ipConfigurations: [] } },
    },
    targets: [
      '10.0.0.1:9100{_machine_computer_name=web,_machine_id=/subscriptions/sub/resourceGroups/rg/providers/Microsoft.Compute/virtualMachines/web,_machine_location=westeurope,_machine_name=web,_machine_os_type=Linux,_machine_private_ip=10.0.0.1,_machine_public_ip=192.0.2.1,_machine_resource_group=rg,_machine_size=B1s,_machine_state=running,_machine_tag_a_b=c,_subscription_id=sub,_tenant_id=t}',
      '10.0.0.2:9100{_machine_computer_name=web,_machine_id=/subscriptions/sub/resourceGroups/rg/x/0,_machine_location=westeurope,_machine_name=web,_machine_os_type=Linux,_machine_private_ip=10.0.0.2,_machine_public_ip=192.0.2.1,_machine_resource_group=rg,_machine_scale_set=set,_machine_size=B1s,_machine_tag_a_b=c,_subscription_id=sub,_tenant_id=t}',
    ],
    asked(requests) {
      expect(requests[1]!.headers['authorization']).toBe('Bearer tok')
    },
  },
  {
    name: 'openstack: instances with floating addresses',
    headers: { 'X-Subject-Token': 'tok' },
    section: openstack('instance'),
    answers: {
      'http://keystone:8080/v3/auth/tokens': keystone,
      'http://network:8080/v2.0/ports': { ports: [{ id: 'port', device_id: 's1' }] },
      'http://network:8080/v2.0/floatingips': {
        floatingips: [
          { port_id: 'port', fixed_ip_address: '10.0.0.4', floating_ip_address: '192.0.2.4' },
          { port_id: null, floating_ip_address: '192.0.2.5' },
        ],
      },
      'http://compute:8080/v2.1/servers/detail': {
        servers: [
          {
            id: 's1',
            name: 'web',
            status: 'ACTIVE',
            tenant_id: 't',
            user_id: 'u',
            flavor: { id: 'f' },
            image: { id: 'i' },
            metadata: { a: 'b' },
            addresses: { private: [{ addr: '10.0.0.4' }, { addr: '192.0.2.4' }] },
          },
        ],
        servers_links: [{ rel: 'next', href: 'http://compute:8080/v2.1/servers/detail?marker=s1' }],
      },
      'http://compute:8080/v2.1/servers/detail?marker=s1': {
        servers: [
          { id: 's2', flavor: { original_name: 'm1.tiny' }, image: '', addresses: { private: [{ addr: '10.0.0.5' }] } },
        ],
      },
    },
    targets: [
      '10.0.0.4:9100{_address_pool=private,_instance_flavor=f,_instance_id=s1,_instance_image=i,_instance_name=web,_instance_status=ACTIVE,_private_ip=10.0.0.4,_project_id=t,_public_ip=192.0.2.4,_tag_a=b,_user_id=u}',
      '10.0.0.5:9100{_address_pool=private,_instance_flavor=m1.tiny,_instance_id=s2,_private_ip=10.0.0.5}',
    ],
    asked(requests) {
      expect(JSON.parse(new TextDecoder().decode(requests[0]!.body))).toEqual({
        auth: {
          identity: {
            methods: ['password'],
            password: { user: { name: 'u', domain: { name: 'Default' }, password: 'p' } },
          },
          scope: { project: { name: 'pr', domain: { name: 'Default' } } },
        },
      })
    },
  },
  {
    name: 'openstack: hypervisors',
    headers: { 'X-Subject-Token': 'tok' },
    section: openstack('hypervisor'),
    answers: {
      'http://keystone:8080/v3/auth/tokens': keystone,
      'http://compute:8080/v2.1/os-hypervisors/detail': {
        hypervisors: [
          {
            id: 1,
            hypervisor_hostname: 'h',
            host_ip: '172.16.70.14',
            status: 'enabled',
            state: 'up',
            hypervisor_type: 'QEMU',
            hypervisor_version: 2_002_000,
            free_disk_gb: 1,
            local_gb: 1,
          },
        ],
      },
    },
    targets: [
      '172.16.70.14:9100{_hypervisor_host_ip=172.16.70.14,_hypervisor_hostname=h,_hypervisor_id=1,_hypervisor_state=up,_hypervisor_status=enabled,_hypervisor_type=QEMU}',
    ],
  },
  {
    name: 'openstack: load balancers with a listener for Prometheus',
    headers: { 'X-Subject-Token': 'tok' },
    section: openstack('loadbalancer'),
    answers: {
      'http://keystone:8080/v3/auth/tokens': keystone,
      'http://load-balancer:8080/v2.0/lbaas/loadbalancers': {
        loadbalancers: [
          { id: 'l1', name: 'lb', vip_address: '10.0.0.32', vip_port_id: 'port', tags: ['a', 'b'] },
          { id: 'l2' },
        ],
      },
      'http://load-balancer:8080/v2.0/lbaas/listeners': {
        listeners: [
          { protocol: 'PROMETHEUS', protocol_port: 9273, loadbalancers: [{ id: 'l1' }] },
          { protocol: 'HTTP', protocol_port: 80, loadbalancers: [{ id: 'l2' }] },
        ],
      },
      'http://network:8080/v2.0/floatingips': { floatingips: [{ port_id: 'port', floating_ip_address: '192.0.2.9' }] },
    },
    targets: [
      '10.0.0.32:9273{_loadbalancer_floating_ip=192.0.2.9,_loadbalancer_id=l1,_loadbalancer_name=lb,_loadbalancer_tags=a,b,_loadbalancer_vip=10.0.0.32}',
    ],
  },
]
