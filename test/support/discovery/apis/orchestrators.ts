// What runs where: container engines, schedulers and registries of services.
import { expect } from 'vitest'
import type { Example } from '../examples.ts'

const tasks = [{ id: 't', host: 'agent', ports: [31000], ipAddresses: [{ ipAddress: '10.0.0.3' }] }]

export const orchestratorExamples: readonly Example[] = [
  {
    name: 'docker: a target for each port and network, also for a container in the network of another',
    section: 'docker_sd_configs: [{host: "tcp://engine:2375"}]',
    answers: {
      'http://engine:2375/_ping': 'OK',
      'http://engine:2375/v1.24/containers/json': [
        {
          Id: 'a',
          Names: ['/web'],
          Image: 'web:1',
          Labels: { 'com.x/tier': 'front' },
          Ports: [
            { IP: '0.0.0.0', PrivatePort: 80, PublicPort: 8080, Type: 'tcp' },
            { PrivatePort: 53, Type: 'udp' },
          ],
          HostConfig: { NetworkMode: 'net' },
          NetworkSettings: {
            Networks: {
              net: { NetworkID: 'n', IPAddress: '172.18.0.2' },
              zzz: { NetworkID: 'z', IPAddress: '172.19.0.2' },
            },
          },
        },
        { Id: 'b', Names: ['/side'], HostConfig: { NetworkMode: 'container:a' }, NetworkSettings: { Networks: {} } },
      ],
      'http://engine:2375/v1.24/networks': [{ Id: 'n', Name: 'net', Scope: 'local' }],
    },
    targets: [
      '172.18.0.2:80{_container_id=a,_container_image=web:1,_container_label_com_x_tier=front,_container_name=/web,_container_network_mode=net,_network_id=n,_network_ingress=false,_network_internal=false,_network_ip=172.18.0.2,_network_name=net,_network_scope=local,_port_private=80,_port_public=8080,_port_public_ip=0.0.0.0}',
      '172.18.0.2:80{_container_id=b,_container_name=/side,_container_network_mode=container:a,_network_id=n,_network_ingress=false,_network_internal=false,_network_ip=172.18.0.2,_network_name=net,_network_scope=local}',
    ],
  },
  {
    name: 'dockerswarm: tasks with labels of their service, node and network',
    section: 'dockerswarm_sd_configs: [{host: "http://swarm:2375", role: tasks, port: 9100}]',
    answers: {
      'http://swarm:2375/_ping': 'OK',
      'http://swarm:2375/v1.24/tasks': [
        {
          ID: 't1',
          ServiceID: 's1',
          NodeID: 'n1',
          Slot: 2,
          DesiredState: 'running',
          Status: {
            State: 'running',
            ContainerStatus: { ContainerID: 'c1' },
            PortStatus: { Ports: [{ Protocol: 'tcp', PublishedPort: 8080, PublishMode: 'host' }] },
          },
          NetworksAttachments: [{ Network: { ID: 'net1' }, Addresses: ['10.0.1.5/24'] }],
        },
      ],
      'http://swarm:2375/v1.24/services': [{ ID: 's1', Spec: { Name: 'web', Mode: { Replicated: { Replicas: 2 } } } }],
      'http://swarm:2375/v1.24/nodes': [
        { ID: 'n1', Spec: { Role: 'worker' }, Status: { State: 'ready', Addr: '192.0.2.7' } },
      ],
      'http://swarm:2375/v1.24/networks': [{ Id: 'net1', Name: 'front', Scope: 'swarm', Ingress: true }],
    },
    targets: [
      '10.0.1.5:9100{_network_id=net1,_network_ingress=true,_network_internal=false,_network_name=front,_network_scope=swarm,_node_address=192.0.2.7,_node_id=n1,_node_role=worker,_node_status=ready,_service_id=s1,_service_mode=replicated,_service_name=web,_task_container_id=c1,_task_desired_state=running,_task_id=t1,_task_slot=2,_task_state=running}',
      '192.0.2.7:8080{_node_address=192.0.2.7,_node_id=n1,_node_role=worker,_node_status=ready,_service_id=s1,_service_mode=replicated,_service_name=web,_task_container_id=c1,_task_desired_state=running,_task_id=t1,_task_port_publish_mode=host,_task_slot=2,_task_state=running}',
    ],
  },
  {
    name: 'nomad',
    section: 'nomad_sd_configs: [{server: "http://nomad:4646"}]',
    answers: {
      'http://nomad:4646/v1/services': [{ Namespace: 'default', Services: [{ ServiceName: 'db' }] }],
      'http://nomad:4646/v1/service/db': [
        {
          ID: '_nomad-1',
          ServiceName: 'db',
          Namespace: 'default',
          NodeID: 'n',
          Datacenter: 'dc1',
          Address: '192.0.2.1',
          Port: 5432,
          Tags: ['a', 'b'],
        },
      ],
    },
    targets: [
      '192.0.2.1:5432{_address=192.0.2.1,_dc=dc1,_namespace=default,_node_id=n,_service=db,_service_address=192.0.2.1,_service_id=_nomad-1,_service_port=5432,_tags=,a,b,}',
    ],
    asked(requests) {
      expect(requests[0]!.url.search).toBe('?namespace=default&region=global&stale=true')
    },
  },
  {
    name: 'eureka',
    section: 'eureka_sd_configs: [{server: "http://eureka:8761/eureka"}]',
    answers: {
      'http://eureka:8761/eureka/apps': `<applications><versions__delta>1</versions__delta><application><name>SHOP</name><instance>
      <instanceId>shop:1</instanceId><hostName>shop.example</hostName><app>SHOP</app><ipAddr>192.0.2.9</ipAddr><status>UP</status>
      <port enabled="true">8080</port><securePort enabled="false">443</securePort><countryId>1</countryId>
      <dataCenterInfo class="x"><name>MyOwn</name></dataCenterInfo><metadata><management.port>9090</management.port><a>b &amp; c</a></metadata>
      </instance></application></applications>`,
    },
    targets: [
      'shop.example:8080{_app_instance_country_id=1,_app_instance_datacenterinfo_name=MyOwn,_app_instance_hostname=shop.example,_app_instance_id=shop:1,_app_instance_ip_addr=192.0.2.9,_app_instance_metadata_a=b &amp; c,_app_instance_metadata_management_port=9090,_app_instance_port=8080,_app_instance_port_enabled=true,_app_instance_secure_port=443,_app_instance_secure_port_enabled=false,_app_instance_status=UP,_app_name=SHOP,instance=shop:1}',
    ],
  },
  {
    name: 'marathon: ports of mappings, of definitions and of tasks',
    section: 'marathon_sd_configs: [{servers: ["http://marathon:8080"], auth_token: secret}]',
    answers: {
      'http://marathon:8080/v2/apps/': {
        apps: [
          {
            id: '/mapped',
            labels: { team: 'x' },
            tasks,
            networks: [{ mode: 'container' }],
            container: {
              docker: { image: 'i' },
              portMappings: [{ containerPort: 80, hostPort: 0, labels: { p: 'web' } }],
            },
          },
          { id: '/defined', tasks, portDefinitions: [{ port: 10000, labels: { p: 'web' } }] },
          { id: '/plain', tasks },
        ],
      },
    },
    targets: [
      '10.0.0.3:80{_app=/mapped,_app_label_team=x,_image=i,_port_index=0,_port_mapping_label_p=web,_task=t}',
      'agent:31000{_app=/defined,_port_definition_label_p=web,_port_index=0,_task=t}',
      'agent:31000{_app=/plain,_port_index=0,_task=t}',
    ],
  },
  {
    name: 'kuma: labels of the assignment win over those of a target',
    section: 'kuma_sd_configs: [{server: "http://kuma:5676/mads", client_id: me, fetch_timeout: 10s}]',
    answers: {
      'http://kuma:5676/mads/v3/discovery:monitoringassignments?fetch-timeout=10s': {
        versionInfo: '1',
        typeUrl: 'type.googleapis.com/kuma.observability.v1.MonitoringAssignment',
        nonce: 'n1',
        resources: [
          {
            '@type': 'type.googleapis.com/kuma.observability.v1.MonitoringAssignment',
            mesh: 'default',
            service: 'web',
            labels: { 'kuma.io/zone': 'a', team: 'x' },
            targets: [
              {
                name: 'web-1',
                scheme: 'http',
                address: '10.0.0.1:1234',
                metricsPath: '/metrics',
                labels: { team: 'y', 'p/q': 'r' },
              },
              { name: 'web-2', scheme: 'https', address: '10.0.0.2:1234', metrics_path: '/m' },
            ],
          },
        ],
      },
    },
    targets: [
      '10.0.0.1:1234{_dataplane=web-1,_label_kuma_io_zone=a,_label_p_q=r,_label_team=x,_mesh=default,_service=web,__metrics_path__=/metrics,__scheme__=http,instance=web-1}',
      '10.0.0.2:1234{_dataplane=web-2,_label_kuma_io_zone=a,_label_team=x,_mesh=default,_service=web,__metrics_path__=/m,__scheme__=https,instance=web-2}',
    ],
    asked: ([request]) =>
      expect(JSON.parse(new TextDecoder().decode(request!.body))).toEqual({
        node: { id: 'me' },
        type_url: 'type.googleapis.com/kuma.observability.v1.MonitoringAssignment',
      }),
  },
]
