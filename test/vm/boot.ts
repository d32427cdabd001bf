/** Boots Debian 12's kernel (Linux 6.1, without TCX) in QEMU and runs guest.ts there. The guest has no network device. */
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'

const cache = resolve('node_modules/.cache/portolan-vm')
const run = (script: string, ...args: string[]): string =>
  execFileSync('sh', ['-ec', script, 'sh', ...args], {
    cwd: cache,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  })
const modules =
  'virtio_pci 9pnet_virtio 9p veth dummy sch_ingress cls_bpf crc32c_generic nf_conntrack_netlink nft_ct ip_vs_rr'

mkdirSync(cache, { recursive: true })
run(`tools='qemu-system-x86 busybox-static cpio kmod ipvsadm iproute2 nftables'
  dpkg --status $tools >/dev/null 2>&1 || { apt-get update && apt-get install -y --no-install-recommends $tools; }`)
if (!existsSync(join(cache, 'kernel'))) {
  run(`apt-get download $(apt-cache depends linux-image-amd64 | grep -o 'linux-image-6\\.1\\..*')
    dpkg-deb -x linux-image-*.deb unpacked; depmod -b unpacked $(ls unpacked/lib/modules); rm *.deb; mv unpacked kernel`)
}
const [version = ''] = readdirSync(join(cache, 'kernel/lib/modules'))
const files = new Set(
  run(`modprobe -d kernel -S "$1" --show-depends -a ${modules}`, version).match(/(?<=^insmod )\S+/gm),
)
const root = join(cache, 'initrd')
rmSync(root, { recursive: true, force: true })
mkdirSync(join(root, 'host'), { recursive: true })
for (const file of ['/bin/busybox', ...files]) cpSync(resolve(cache, file), join(root, basename(file)))
run('cd "$1"; npx tsdown test/vm/guest.ts --no-config --out-dir "$2"', resolve(), join(cache, 'guest'))
const init = `#!/busybox sh
${[...files].map((file) => `/busybox insmod ${basename(file)}`).join('\n')}
/busybox mount -t 9p -o trans=virtio,ro,cache=loose,msize=512000 host /host
for one in proc:proc sysfs:sys devtmpfs:dev tmpfs:run bpf:sys/fs/bpf; do /busybox mount -t \${one%:*} none /host/\${one#*:}; done
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
exec /busybox switch_root /host /bin/sh -c 'cd "$0"; "$1" "$2"; echo "guest status $?"; busybox poweroff -f' '${resolve()}' '${process.execPath}' '${cache}/guest/guest.mjs'
`
writeFileSync(join(root, 'init'), init, { mode: 0o755 })
run('cd initrd; find . | cpio --quiet -o -H newc >../initrd.cpio')

// Software emulation works on every host. /dev/kvm can exist on hosts where the guest then hangs.
const qemu = `-accel tcg -m 1536 -nographic -no-reboot -nic none -kernel kernel/boot/vmlinuz-${version} -initrd initrd.cpio
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap`
const append = ['-append', 'console=ttyS0 quiet panic=-1 mitigations=off']
const { stdout, stderr } = spawnSync('qemu-system-x86_64', [...qemu.split(/\s+/), ...append], {
  cwd: cache,
  encoding: 'utf8',
  timeout: 900_000,
})
console.log(stdout.replaceAll('\u001b', ''), stderr)
process.exitCode = /^guest status 0\s*$/m.test(stdout) ? 0 : 1
