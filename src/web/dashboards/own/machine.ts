// A dashboard for a machine, from the metrics of node_exporter.
//
// `graph`, `stack` and `opposite` take a title and a unit of Grafana. `opposite` draws the series that match its
// pattern below zero. Queries are keyed by their legends. `worse`, like the pair of a `gauge`, has the values at which
// a panel turns orange and red.
import { diskFullness } from '../../../../protocols/http/disk-fullness.ts'
import { dashboard, gauge, graph, opposite, stack, stat } from './build.ts'

/** The matcher for the chosen machine. */
const of = 'instance="$instance"'
const disks = `${of}, device!~"loop.*|ram.*|dm-.*|sr.*"`
const systems = `${of}, fstype!~"tmpfs|ramfs|overlay|squashfs|nsfs|iso9660", mountpoint!~"/(run|sys|proc)($|/.*)"`
const networks = `${of}, device!~"lo|veth.*|br-.*|docker.*|cali.*"`
const available = `node_filesystem_avail_bytes{${systems}}`
/** The expression for the used share of each file system. */
const used = diskFullness(`{${systems}}`)
const idle = `node_cpu_seconds_total{${of}, mode="idle"}`
// With `rate`, time without samples would count as busy. Without `and`, a machine that is down would keep showing its
// last value for the whole rate interval
const busy = `1 - avg(irate(${idle}[$__rate_interval]) and ${idle})`
const memory = `1 - node_memory_MemAvailable_bytes{${of}} / node_memory_MemTotal_bytes{${of}}`

const cpus = `scalar(count(count by (cpu) (node_cpu_seconds_total{${of}})))`
const rate = (metric: string, matchers = of): string => `rate(${metric}{${matchers}}[$__rate_interval])`
const cpuShare = (modes: string): string =>
  `sum by (mode) (${rate('node_cpu_seconds_total', `${of}, ${modes}`)}) / ${cpus}`
const daySeconds = 86_400
const tall = { height: 5 }

export const machine = dashboard({
  uid: 'promhive-machine',
  title: 'Machine',
  description: 'What a machine is busy with, and what it will run out of.',
  tags: ['machine', 'node_exporter'],
  variables: [{ name: 'instance', label: 'Machine', query: 'label_values(node_uname_info, instance)' }],
  // Machines of several tenants or clusters may have the same address
  hasFilters: true,
  rows: [
    {
      title: 'Now',
      panels: [
        gauge('CPU', { busy }, [0.8, 0.95], tall),
        gauge('Memory', { used: memory }, [0.8, 0.92], tall),
        gauge('Fullest disk', { full: `max(${used})` }, [0.8, 0.9], tall),
        stat('Load per CPU', { load: `node_load5{${of}} / ${cpus}` }, { ...tall, worse: [1, 3] }),
        stat('Uptime', { uptime: `time() - node_boot_time_seconds{${of}}` }, { ...tall, unit: 's' }),
        {
          ...stat('Disk full in', {
            // -1 distinguishes disks that do not fill up from a machine that is down
            left: `min(${available} / (deriv(${available}[6h]) < 0) * -1) or -group(${available})`,
          }),
          ...tall,
          unit: 's',
          texts: { '-1': 'never' },
          steps: [
            { color: 'green', value: null },
            { color: 'red', value: 0 },
            { color: 'orange', value: daySeconds },
            { color: 'green', value: 7 * daySeconds },
          ],
          description: 'Predicted from the trend of the last six hours.',
        },
      ],
    },
    {
      title: 'CPU and memory',
      panels: [
        {
          // The largest part comes last, because the lines of parts that are almost zero would cover its line
          ...stack('CPU by mode', 'percentunit', {
            '{{mode}}': cpuShare('mode!~"idle|user"'),
            user: cpuShare('mode="user"'),
          }),
          colors: { user: 'blue', iowait: 'orange', irq: 'yellow' },
        },
        stack('Memory usage', 'bytes', {
          used: `node_memory_MemTotal_bytes{${of}} - node_memory_MemFree_bytes{${of}} - node_memory_Buffers_bytes{${of}} - node_memory_Cached_bytes{${of}}`,
          'cache and buffers': `node_memory_Buffers_bytes{${of}} + node_memory_Cached_bytes{${of}}`,
          free: `node_memory_MemFree_bytes{${of}}`,
        }),
        graph('Load', 'short', {
          '1 min': `node_load1{${of}}`,
          '5 min': `node_load5{${of}}`,
          '15 min': `node_load15{${of}}`,
        }),
        {
          ...graph('Pressure', 'percentunit', {
            CPU: rate('node_pressure_cpu_waiting_seconds_total'),
            memory: rate('node_pressure_memory_waiting_seconds_total'),
            disk: rate('node_pressure_io_waiting_seconds_total'),
          }),
          description: 'Share of the time in which some process had to wait for CPU, memory or disk.',
        },
      ],
    },
    {
      title: 'Disks',
      panels: [
        { ...graph('Used space', 'percentunit', { '{{mountpoint}}': used }), max: 1 },
        graph('Busy time', 'percentunit', { '{{device}}': rate('node_disk_io_time_seconds_total', disks) }),
        opposite('Read and written', 'Bps', '/ read$/', {
          '{{device}} written': rate('node_disk_written_bytes_total', disks),
          '{{device}} read': rate('node_disk_read_bytes_total', disks),
        }),
        {
          ...graph('Used inodes', 'percentunit', {
            '{{mountpoint}}': `1 - node_filesystem_files_free{${systems}} / (node_filesystem_files{${systems}} > 0)`,
          }),
          max: 1,
        },
      ],
    },
    {
      title: 'Network',
      panels: [
        opposite('Received and sent', 'bps', '/ sent$/', {
          '{{device}} received': `8 * ${rate('node_network_receive_bytes_total', networks)}`,
          '{{device}} sent': `8 * ${rate('node_network_transmit_bytes_total', networks)}`,
        }),
        graph('Errors and dropped packets', 'pps', {
          '{{device}} errors': `${rate('node_network_receive_errs_total', networks)} + ${rate('node_network_transmit_errs_total', networks)}`,
          '{{device}} dropped': `${rate('node_network_receive_drop_total', networks)} + ${rate('node_network_transmit_drop_total', networks)}`,
        }),
        graph('TCP connections', 'short', {
          open: `node_netstat_Tcp_CurrEstab{${of}}`,
          closing: `node_sockstat_TCP_tw{${of}}`,
        }),
        graph('Open files', 'short', { open: `node_filefd_allocated{${of}}` }),
      ],
    },
  ],
})
