/** Finds promtool on PATH, or unpacks it from Debian's package. Installing that package would start a Prometheus server. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { isOnPath } from './binaries'

/** Debian 12 ships promtool in the prometheus package. */
const unpack = `download() { apt-get download promtool || apt-get download prometheus; }
download || { apt-get update && download; } && dpkg --extract ./*.deb unpacked`

export function installPromtool(directory: string): string {
  if (isOnPath('promtool')) return 'promtool'
  if (!isOnPath('apt-get')) throw new Error('promtool is not on PATH. Install it from the Prometheus release.')
  execFileSync('sh', ['-c', unpack], { cwd: directory, stdio: 'pipe' })
  return join(directory, 'unpacked/usr/bin/promtool')
}
