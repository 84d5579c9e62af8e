// A dashboard for a machine, from the metrics of node_exporter.
//
// `graph`, `stack` and `mirroredGraph` take a title and a unit of Grafana. `mirroredGraph` draws the series that match
// its pattern below zero. Queries are keyed by their legends. `orange` and `red` are the values from which a panel has
// that colour.
import { machineDashboardUid } from '../../../../protocols/http/dashboards/dashboards.ts'
import { diskFullness } from '../../../../protocols/http/disk-fullness.ts'
import { dashboard, gauge, graph, mirroredGraph, stack, stat } from './build.ts'

// Label matchers for the chosen machine, and for its real disks, file systems and network devices
const onMachine = 'instance="$instance"'
const disks = `${onMachine}, device!~"loop.*|ram.*|dm-.*|sr.*"`
const realFileSystemTypes = 'fstype!~"tmpfs|ramfs|overlay|squashfs|nsfs|iso9660"'
const fileSystems = `${onMachine}, ${realFileSystemTypes}, mountpoint!~"/(run|sys|proc)($|/.*)"`
const networks = `${onMachine}, device!~"lo|veth.*|br-.*|docker.*|cali.*"`

const availableBytes = `node_filesystem_avail_bytes{${fileSystems}}`
const usedDiskShare = diskFullness(`{${fileSystems}}`)
const idleSeconds = `node_cpu_seconds_total{${onMachine}, mode="idle"}`
// With `rate`, time without samples would count as busy. Without `and`, a machine that is down would keep showing its
// last value for the whole rate interval
const busyCpuShare = `1 - avg(irate(${idleSeconds}[$__rate_interval]) and ${idleSeconds})`
const usedInodeShare = `1 - node_filesystem_files_free{${fileSystems}} / (node_filesystem_files{${fileSystems}} > 0)`
const memory = (part: string): string => `node_memory_${part}_bytes{${onMachine}}`
const usedMemoryShare = `1 - ${memory('MemAvailable')} / ${memory('MemTotal')}`

const cpuCount = `scalar(count(count by (cpu) (node_cpu_seconds_total{${onMachine}})))`
const rate = (metric: string, matchers = onMachine): string => `rate(${metric}{${matchers}}[$__rate_interval])`
const cpuShare = (modes: string): string =>
  `sum by (mode) (${rate('node_cpu_seconds_total', `${onMachine}, ${modes}`)}) / ${cpuCount}`
/**
 * The seconds until the first disk is full, at its trend of six hours. If no disk fills up, `-group(…)` gives -1. Only
 * a machine that is down has no result.
 */
const secondsUntilFull = `min(${availableBytes} / (deriv(${availableBytes}[6h]) < 0) * -1) or -group(${availableBytes})`

const daySeconds = 86_400
const tall = { height: 5 }
/** For a number of faults, of which the machine may not report any. */
const faults = { height: 3, thresholds: { orange: 1, red: 1 }, noDataText: 'not reported' }

export const machine = dashboard({
  uid: machineDashboardUid,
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
        gauge('CPU', { busy: busyCpuShare }, { orange: 0.8, red: 0.95 }, tall),
        gauge('Memory', { used: usedMemoryShare }, { orange: 0.8, red: 0.92 }, tall),
        gauge('Fullest disk', { full: `max(${usedDiskShare})` }, { orange: 0.8, red: 0.9 }, tall),
        stat(
          'Load per CPU',
          { load: `node_load5{${onMachine}} / ${cpuCount}` },
          { ...tall, thresholds: { orange: 1, red: 3 } },
        ),
        stat('Uptime', { uptime: `time() - node_boot_time_seconds{${onMachine}}` }, { ...tall, unit: 's' }),
        {
          ...stat('Disk full in', { left: secondsUntilFull }),
          ...tall,
          unit: 's',
          valueTexts: { '-1': 'never' },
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
          used: `${memory('MemTotal')} - ${memory('MemFree')} - ${memory('Buffers')} - ${memory('Cached')}`,
          'cache and buffers': `${memory('Buffers')} + ${memory('Cached')}`,
          free: memory('MemFree'),
        }),
        graph('Load', 'short', {
          '1 min': `node_load1{${onMachine}}`,
          '5 min': `node_load5{${onMachine}}`,
          '15 min': `node_load15{${onMachine}}`,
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
        { ...graph('Used space', 'percentunit', { '{{mountpoint}}': usedDiskShare }), max: 1 },
        graph('Busy time', 'percentunit', { '{{device}}': rate('node_disk_io_time_seconds_total', disks) }),
        mirroredGraph('Read and written', 'Bps', '/ read$/', {
          '{{device}} written': rate('node_disk_written_bytes_total', disks),
          '{{device}} read': rate('node_disk_read_bytes_total', disks),
        }),
        { ...graph('Used inodes', 'percentunit', { '{{mountpoint}}': usedInodeShare }), max: 1 },
      ],
    },
    {
      title: 'Network',
      panels: [
        mirroredGraph('Received and sent', 'bps', '/ sent$/', {
          '{{device}} received': `8 * ${rate('node_network_receive_bytes_total', networks)}`,
          '{{device}} sent': `8 * ${rate('node_network_transmit_bytes_total', networks)}`,
        }),
        graph('Errors and dropped packets', 'pps', {
          '{{device}} errors': `${rate('node_network_receive_errs_total', networks)} + ${rate('node_network_transmit_errs_total', networks)}`,
          '{{device}} dropped': `${rate('node_network_receive_drop_total', networks)} + ${rate('node_network_transmit_drop_total', networks)}`,
        }),
        graph('TCP connections', 'short', {
          open: `node_netstat_Tcp_CurrEstab{${onMachine}}`,
          closing: `node_sockstat_TCP_tw{${onMachine}}`,
        }),
        graph('Open files', 'short', { open: `node_filefd_allocated{${onMachine}}` }),
      ],
    },
    {
      title: 'System',
      panels: [
        stat('Failed units', { failed: `sum(node_systemd_unit_state{${onMachine}, state="failed"})` }, faults),
        stat(
          'Missing RAID disks',
          {
            missing: `sum(node_md_disks_required{${onMachine}} - ignoring (state) node_md_disks{${onMachine}, state="active"})`,
          },
          { ...faults, noDataText: 'no RAID' },
        ),
        stat('Kills for memory', { kills: `round(increase(node_vmstat_oom_kill{${onMachine}}[$__range]))` }, faults),
        stat(
          'Read-only file systems',
          { count: `sum(node_filesystem_readonly{${fileSystems}})` },
          { width: 6, height: 3 },
        ),
        stat(
          'Clock',
          { state: `node_timex_sync_status{${onMachine}}` },
          { width: 6, height: 3, noDataText: 'not reported', valueTexts: { 0: 'not synchronized', 1: 'synchronized' } },
        ),
      ],
    },
  ],
})
