// Clouds whose APIs are plain lists of servers.
import { expect } from 'vitest'
import type { Example } from '../examples.ts'

const scaleway =
  'project_id: 11111111-2222-3333-4444-555555555555, access_key: SCW00000000000000000, secret_key: 11111111-2222-3333-4444-555555555555'

export const cloudExamples: readonly Example[] = [
  {
    name: 'hetzner: cloud, with private networks, and a server without a public address',
    section: 'hetzner_sd_configs: [{role: hcloud, label_selector: "a=b"}]',
    answers: {
      'https://api.hetzner.cloud/v1/servers?page=1&per_page=50&label_selector=a%3Db': {
        servers: [
          {
            id: 42,
            name: 'web',
            status: 'running',
            public_net: { ipv4: { ip: '192.0.2.4' }, ipv6: { ip: '2001:db8::/64' } },
            private_net: [{ network: 7, ip: '10.0.0.2' }],
            server_type: { name: 'cx22', cores: 2, cpu_type: 'shared', memory: 4.0, disk: 40 },
            location: { name: 'fsn1', network_zone: 'eu-central' },
            image: { name: 'debian-13', description: 'Debian 13', os_version: '13', os_flavor: 'debian' },
            labels: { 'a-b': 'c' },
          },
        ],
        meta: { pagination: { next_page: 2 } },
      },
      'https://api.hetzner.cloud/v1/servers?page=2&per_page=50&label_selector=a%3Db': {
        servers: [{ id: 43, public_net: { ipv4: null, ipv6: null }, labels: {} }],
        meta: { pagination: { next_page: null } },
      },
      'https://api.hetzner.cloud/v1/networks': { networks: [{ id: 7, name: 'back-end' }] },
    },
    targets: [
      '192.0.2.4:80{_hcloud_cpu_cores=2,_hcloud_cpu_type=shared,_hcloud_datacenter_location=fsn1,_hcloud_datacenter_location_network_zone=eu-central,_hcloud_disk_size_gb=40,_hcloud_image_description=Debian 13,_hcloud_image_name=debian-13,_hcloud_image_os_flavor=debian,_hcloud_image_os_version=13,_hcloud_label_a_b=c,_hcloud_labelpresent_a_b=true,_hcloud_location=fsn1,_hcloud_location_network_zone=eu-central,_hcloud_memory_size_gb=4,_hcloud_private_ipv4_back_end=10.0.0.2,_hcloud_server_type=cx22,_public_ipv4=192.0.2.4,_public_ipv6_network=2001:db8::/64,_role=hcloud,_server_id=42,_server_name=web,_server_status=running}',
      '{_hcloud_cpu_cores=0,_hcloud_disk_size_gb=0,_hcloud_memory_size_gb=0,_role=hcloud,_server_id=43}',
    ],
  },
  {
    name: 'hetzner: dedicated servers',
    section: 'hetzner_sd_configs: [{role: robot, basic_auth: {username: u, password: p}}]',
    answers: {
      'https://robot-ws.your-server.de/server': [
        {
          server: {
            server_ip: '192.0.2.5',
            server_number: 321,
            server_name: 's1',
            dc: 'FSN1-DC8',
            status: 'ready',
            product: 'EX44',
            cancelled: false,
            subnet: [{ ip: '2001:db8::', mask: '64' }],
          },
        },
      ],
    },
    targets: [
      '192.0.2.5:80{_datacenter=fsn1-dc8,_public_ipv4=192.0.2.5,_public_ipv6_network=2001:db8::/64,_robot_cancelled=false,_robot_datacenter=fsn1-dc8,_robot_product=EX44,_role=robot,_server_id=321,_server_name=s1,_server_status=ready}',
    ],
  },
  {
    name: 'digitalocean: droplets',
    section: 'digitalocean_sd_configs: [{port: 9100}]',
    answers: {
      'https://api.digitalocean.com/v2/droplets': {
        droplets: [
          {
            id: 3164444,
            name: 'example.com',
            size_slug: 's-1vcpu-1gb',
            status: 'active',
            image: { slug: 'ubuntu-24-04-x64', name: '24.04 x64' },
            region: { slug: 'nyc3' },
            features: ['backups', 'ipv6'],
            tags: ['web'],
            vpc_uuid: 'v',
            networks: {
              v4: [
                { ip_address: '10.0.0.2', type: 'private' },
                { ip_address: '192.0.2.6', type: 'public' },
              ],
              v6: [],
            },
          },
          { id: 1, networks: { v4: [] } },
        ],
        links: {},
      },
    },
    targets: [
      '192.0.2.6:9100{_droplet_id=3164444,_droplet_name=example.com,_features=,backups,ipv6,,_image=ubuntu-24-04-x64,_image_name=24.04 x64,_private_ipv4=10.0.0.2,_public_ipv4=192.0.2.6,_region=nyc3,_size=s-1vcpu-1gb,_status=active,_tags=,web,,_vpc=v}',
    ],
  },
  {
    name: 'digitalocean: databases',
    section: 'digitalocean_sd_configs: [{role: databases, port: 9273}]',
    answers: {
      'https://api.digitalocean.com/v2/databases': {
        databases: [
          {
            id: 'd',
            name: 'pg',
            engine: 'pg',
            version: '17',
            status: 'online',
            region: 'nyc3',
            size: 'db-s-1vcpu-1gb',
            num_nodes: 2,
            tags: ['prod'],
            connection: { host: 'pg.example' },
            private_connection: { host: 'private-pg.example' },
          },
        ],
      },
    },
    targets: [
      'private-pg.example:9273{_db_engine=pg,_db_host=pg.example,_db_id=d,_db_name=pg,_db_num_nodes=2,_db_private_host=private-pg.example,_db_region=nyc3,_db_size=db-s-1vcpu-1gb,_db_status=online,_db_tag_prod=true,_db_version=17}',
    ],
  },
  {
    name: 'vultr: page after page',
    section: 'vultr_sd_configs: [{authorization: {credentials: k}}]',
    answers: {
      'https://api.vultr.com/v2/instances?per_page=100': {
        instances: [
          {
            id: 'i1',
            label: 'web',
            os: 'Debian',
            os_id: 477,
            region: 'ewr',
            plan: 'vc2-1c-1gb',
            main_ip: '192.0.2.1',
            vcpu_count: 1,
            ram: 1024,
            disk: 25,
            allowed_bandwidth: 1,
            features: ['ipv6'],
            tags: ['a', 'b'],
          },
        ],
        meta: { links: { next: 'bmV4dA==' } },
      },
      'https://api.vultr.com/v2/instances?per_page=100&cursor=bmV4dA%3D%3D': {
        instances: [{ id: 'i2', main_ip: '192.0.2.2' }],
        meta: { links: { next: '' } },
      },
    },
    targets: [
      '192.0.2.1:80{_instance_allowed_bandwidth_gb=1,_instance_disk_gb=25,_instance_features=,ipv6,,_instance_id=i1,_instance_label=web,_instance_main_ip=192.0.2.1,_instance_os=Debian,_instance_os_id=477,_instance_plan=vc2-1c-1gb,_instance_ram_mb=1024,_instance_region=ewr,_instance_tags=,a,b,,_instance_vcpu_count=1}',
      '192.0.2.2:80{_instance_allowed_bandwidth_gb=0,_instance_disk_gb=0,_instance_id=i2,_instance_main_ip=192.0.2.2,_instance_os_id=0,_instance_ram_mb=0,_instance_vcpu_count=0}',
    ],
  },
  {
    name: 'linode',
    section: 'linode_sd_configs: [{}]',
    answers: {
      'http://linode:8080/v4/linode/instances': {
        data: [
          {
            id: 26,
            label: 'web',
            region: 'eu-west',
            type: 'g6-nanode-1',
            status: 'running',
            ipv4: ['192.0.2.1', '192.0.2.2', '192.168.1.1'],
            ipv6: '2001:db8::1/128',
            tags: ['m'],
            specs: { disk: 1, memory: 2, vcpus: 1, transfer: 3 },
            backups: { enabled: false },
          },
        ],
        pages: 1,
      },
      'http://linode:8080/v4/account/events': { data: [{ id: 1, action: 'linode_boot' }] },
      'http://linode:8080/v4/networking/ips': {
        data: [
          { address: '192.0.2.1', public: true, rdns: 'web.example' },
          { address: '192.0.2.2', public: true },
          { address: '192.168.1.1', public: false },
          { address: '2001:db8::1', public: true, rdns: 'six.example' },
        ],
      },
      'http://linode:8080/v4/networking/ipv6/ranges': {
        data: [{ range: '2001:db8:1::', prefix: 64, route_target: '2001:db8::1' }],
      },
    },
    environment: { LINODE_URL: 'http://linode:8080' },
    targets: [
      '192.0.2.1:80{_backups=disabled,_extra_ips=,192.0.2.2,,_gpus=0,_instance_id=26,_instance_label=web,_ipv6_ranges=,2001:db8:1::/64,,_private_ipv4=192.168.1.1,_public_ipv4=192.0.2.1,_public_ipv4_rdns=web.example,_public_ipv6=2001:db8::1,_public_ipv6_rdns=six.example,_region=eu-west,_specs_disk_bytes=1048576,_specs_memory_bytes=2097152,_specs_transfer_bytes=3221225472,_specs_vcpus=1,_status=running,_tags=,m,,_type=g6-nanode-1}',
    ],
  },
  {
    name: 'ionos',
    section: 'ionos_sd_configs: [{datacenter_id: dc}]',
    answers: {
      'https://api.ionos.com/cloudapi/v6/datacenters/dc/servers': {
        id: 'dc/servers',
        items: [
          {
            id: 's',
            metadata: { state: 'AVAILABLE' },
            properties: { name: 'web', vmState: 'RUNNING', type: 'CUBE' },
            entities: {
              nics: {
                items: [{ properties: { name: 'a b', ips: ['192.0.2.1'] } }, { properties: { ips: ['192.0.2.2'] } }],
              },
            },
          },
          { id: 'without', entities: {} },
        ],
      },
    },
    targets: [
      '192.0.2.2:80{_server_id=s,_server_ip=,192.0.2.2,192.0.2.1,,_server_lifecycle=AVAILABLE,_server_name=web,_server_nic_ip_a_b=,192.0.2.1,,_server_nic_ip_unnamed=,192.0.2.2,,_server_servers_id=dc/servers,_server_state=RUNNING,_server_type=CUBE}',
    ],
  },
  {
    name: 'triton',
    section: 'triton_sd_configs: [{account: a, dns_suffix: cmon.example, endpoint: cmon.example, groups: [g, h]}]',
    answers: {
      'https://cmon.example:9163/v1/discover?groups=g%2Ch': {
        containers: [
          { groups: ['g'], server_uuid: 's', vm_alias: 'web', vm_brand: 'lx', vm_image_uuid: 'i', vm_uuid: 'u' },
        ],
      },
    },
    targets: [
      'u.cmon.example:9163{_groups=,g,,_machine_alias=web,_machine_brand=lx,_machine_id=u,_machine_image=i,_server_id=s}',
    ],
  },
  {
    name: 'scaleway: instances, one of them only in a private network',
    section: `scaleway_sd_configs: [{role: instance, api_url: "http://scw:8080", ${scaleway}}]`,
    answers: {
      'http://scw:8080/instance/v1/zones/fr-par-1/servers': {
        servers: [
          {
            id: 'i1',
            name: 'web',
            state: 'running',
            zone: 'fr-par-1',
            commercial_type: 'DEV1-S',
            tags: ['a'],
            public_ip: { address: '192.0.2.1', family: 'inet' },
            public_ips: [{ address: '192.0.2.1', family: 'inet' }],
          },
          { id: 'i2', zone: 'fr-par-1', private_nics: [{ id: 'nic' }] },
          { id: 'i3', zone: 'fr-par-1' },
        ],
      },
      'http://scw:8080/ipam/v1/regions/fr-par/ips': {
        ips: [{ address: '172.16.0.2/22', resource: { id: 'nic' } }],
        total_count: 1,
      },
    },
    targets: [
      '172.16.0.2:80{_instance_id=i2,_instance_private_ipv4=172.16.0.2,_instance_region=fr-par,_instance_zone=fr-par-1}',
      '192.0.2.1:80{_instance_id=i1,_instance_name=web,_instance_public_ipv4=192.0.2.1,_instance_public_ipv4_addresses=,192.0.2.1,,_instance_region=fr-par,_instance_status=running,_instance_tags=,a,,_instance_type=DEV1-S,_instance_zone=fr-par-1}',
    ],
    asked(requests) {
      expect(requests[0]!.headers['x-auth-token']).toBe('11111111-2222-3333-4444-555555555555')
    },
  },
  {
    name: 'scaleway: bare metal',
    section: `scaleway_sd_configs: [{role: baremetal, api_url: "http://scw:8080", ${scaleway}}]`,
    answers: {
      'http://scw:8080/baremetal/v1/zones/fr-par-1/servers': {
        total_count: 1,
        servers: [
          {
            id: 'b',
            name: 'm',
            zone: 'fr-par-1',
            status: 'ready',
            offer_id: 'o',
            install: { os_id: 'd' },
            ips: [{ address: '192.0.2.3', version: 'IPv4' }],
          },
        ],
      },
      'http://scw:8080/baremetal/v1/zones/fr-par-1/offers': { total_count: 1, offers: [{ id: 'o', name: 'EM-A210R' }] },
      'http://scw:8080/baremetal/v1/zones/fr-par-1/os': {
        total_count: 1,
        os: [{ id: 'd', name: 'Debian', version: '13' }],
      },
    },
    targets: [
      '192.0.2.3:80{_baremetal_id=b,_baremetal_name=m,_baremetal_os_name=Debian,_baremetal_os_version=13,_baremetal_public_ipv4=192.0.2.3,_baremetal_status=ready,_baremetal_type=EM-A210R,_baremetal_zone=fr-par-1}',
    ],
  },
  {
    name: 'ovhcloud: signed requests',
    section:
      'ovhcloud_sd_configs: [{endpoint: "http://ovh:8080", application_key: ak, application_secret: as, consumer_key: ck, service: vps}]',
    answers: {
      'http://ovh:8080/auth/time': 1_700_000_100,
      'http://ovh:8080/vps': ['vps-1'],
      'http://ovh:8080/vps/vps-1': {
        name: 'vps-1',
        state: 'running',
        zone: 'gra',
        memoryLimit: 2048,
        vcore: 1,
        model: { name: 'v', datacenter: ['a', 'b'] },
      },
      'http://ovh:8080/vps/vps-1/ips': ['192.0.2.1', '2001:db8::1'],
    },
    targets: [
      '192.0.2.1{_vps_datacenter=[a b],_vps_disk=0,_vps_ipv4=192.0.2.1,_vps_ipv6=2001:db8::1,_vps_maximum_additional_ip=0,_vps_memory=0,_vps_memory_limit=2048,_vps_model_name=v,_vps_model_vcore=0,_vps_name=vps-1,_vps_state=running,_vps_vcore=1,_vps_zone=gra,instance=vps-1}',
    ],
    asked(requests) {
      expect(requests[1]!.headers).toMatchObject({
        'x-ovh-timestamp': '1700000100',
        'x-ovh-consumer': 'ck',
        'x-ovh-signature': expect.stringMatching(/^\$1\$[0-9a-f]{40}$/),
      })
    },
  },
  {
    name: 'outscale: signed requests, page after page',
    section:
      'outscale_sd_configs: [{endpoint: "http://osc:8080/api/v1", region: eu-west-2, access_key: AK, secret_key: SK, port: 9100}]',
    answers: {
      'http://osc:8080/api/v1/ReadVms': (body: string) =>
        body === '{}'
          ? {
              NextPageToken: 'two',
              Vms: [
                {
                  VmId: 'i-1',
                  State: 'running',
                  PrivateIp: '10.0.0.1',
                  PublicIp: '192.0.2.1',
                  Placement: { SubregionName: 'eu-west-2a', Tenancy: 'default' },
                  Tags: [
                    { Key: 'Na me', Value: 'web' },
                    { Key: 'none', Value: '' },
                  ],
                },
                { VmId: 'i-2', State: 'stopped' },
              ],
            }
          : { Vms: [{ VmId: 'i-3', State: 'running', PublicIp: '192.0.2.3' }] },
    },
    targets: [
      '10.0.0.1:9100{_vm_instance_id=i-1,_vm_private_ip=10.0.0.1,_vm_public_ip=192.0.2.1,_vm_region=eu-west-2,_vm_state=running,_vm_subregion=eu-west-2a,_vm_tag_Na_me=web}',
      '192.0.2.3:9100{_vm_instance_id=i-3,_vm_public_ip=192.0.2.3,_vm_region=eu-west-2,_vm_state=running}',
    ],
    asked(requests) {
      expect(requests[0]!.headers['authorization']).toMatch(
        /Credential=AK\/20231114\/eu-west-2\/oapi\/aws4_request, SignedHeaders=content-type;host;x-amz-date,/,
      )
      expect(new TextDecoder().decode(requests[1]!.body)).toBe('{"NextPageToken":"two"}')
    },
  },
  {
    name: 'stackit: public and private addresses',
    section: 'stackit_sd_configs: [{project: p1, endpoint: "http://iaas:8080", authorization: {credentials: t}}]',
    answers: {
      'http://iaas:8080/v1/projects/p1/servers?details=true': {
        items: [
          {
            id: 's1',
            name: 'web',
            availabilityZone: 'eu01-1',
            machineType: 'g2i.1',
            status: 'ACTIVE',
            powerStatus: 'RUNNING',
            labels: { 'a.b': 'c', number: 3 },
            nics: [
              { networkName: 'my net', ipv4: '10.0.0.1' },
              { networkName: 'other', ipv4: '10.1.0.1', publicIp: '192.0.2.1' },
            ],
          },
          { id: 's2', name: 'inner', nics: [{ networkName: 'other', ipv4: '10.1.0.2' }] },
          { id: 's3', nics: [] },
        ],
      },
    },
    targets: [
      '10.1.0.2:80{_id=s2,_name=inner,_private_ipv4_other=10.1.0.2,_project=p1}',
      '192.0.2.1:80{_availability_zone=eu01-1,_id=s1,_label_a_b=c,_labelpresent_a_b=true,_name=web,_power_status=RUNNING,_private_ipv4_my_net=10.0.0.1,_private_ipv4_other=10.1.0.1,_project=p1,_public_ipv4=192.0.2.1,_status=ACTIVE,_type=g2i.1}',
    ],
    asked: ([request]) => expect(request!.headers['authorization']).toBe('Bearer t'),
  },
]
