// Which mounts outlast a container. test/containers covers the warning with a real engine.
import { expect, it } from 'vitest'
import { temporaryStorage } from '../../../src/cli/container-storage.ts'

const id = 'ab'.repeat(32)
const pod = '/var/lib/kubelet/pods/5f1c/volumes'
const mountinfo = [
  ['/', '/', 'overlay'],
  [`/var/lib/docker/volumes/${id}/_data`, '/prometheus', 'ext4'],
  ['/var/lib/docker/volumes/metrics/_data', '/prometheus/data', 'ext4'],
  [`/io.containerd.grpc.v1.cri/containers/${id}/volumes/${id}`, '/alertmanager', 'xfs'],
  [`${pod}/kubernetes.io~empty-dir/data`, '/empty', 'ext4'],
  ['/', '/my\\040disk', 'ext4'],
  ['/', '/memory', 'tmpfs'],
  ['/', '/covered', 'tmpfs'],
  ['/srv/metrics', '/covered', 'ext4'],
]
  .map(
    ([source, mountPoint, type], i) =>
      `${700 + i} 699 254:0 ${source} ${mountPoint} rw,relatime master:1 - ${type} /dev/vda rw\n`,
  )
  .join('')

it.each([
  ['/promhive/data', "the container's own files"],
  ['/prometheus-2', "the container's own files"],
  ['/prometheus', 'an anonymous volume'],
  ['/prometheus/data-agent', 'an anonymous volume'],
  ['/prometheus/data', null],
  ['/alertmanager/data', 'an anonymous volume'],
  ['/empty', 'an emptyDir volume'],
  ['/my disk/data', null],
  ['/memory', 'memory'],
  ['/covered', null],
])('%s is in %s', (path, expected) => {
  expect(temporaryStorage(path, mountinfo)).toBe(expected)
})
