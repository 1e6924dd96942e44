/**
 * Boots a Debian kernel under qemu, without KVM. The guest has this host's files as its read-only root, so it
 * can run all programs of the host.
 */
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { execa } from 'execa';
import { root } from '../docs/documents.ts';
import { findProgram } from '../peers.ts';

/** An unpacked package `linux-image-VERSION-amd64`. `npm run test:release` downloads one. */
export const kernelFolder = process.env.ROLLCALL_TEST_KERNEL ?? `${root}.rollcall/kernel`;

export interface Guest {
  /** Runs as root in the folder of the repository. /run, /mnt and /var/lib are empty and writable. */
  readonly script: string;
  readonly modules: readonly string[];
  /** The qemu device of each empty disk of 64 MiB, such as `scsi-hd`. */
  readonly disks: readonly string[];
}

/** Returns what the script has printed. */
export async function runInGuest({ script, modules, disks }: Guest): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'rollcall-guest-'));
  try {
    writeInitramfs(folder, script, ['virtio_pci', '9pnet_virtio', '9p', 'virtio_scsi', 'sd_mod', ...modules]);
    const kernel = readdirSync(`${kernelFolder}/boot`).find((name) => name.startsWith('vmlinuz'));
    await execa(
      'qemu-system-x86_64',
      [
        ...'-nodefaults -display none -no-reboot -m 1024 -initrd initrd -device virtio-scsi-pci'.split(' '),
        ...'-serial file:console -serial file:output'.split(' '),
        ...['-virtfs', 'local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap'],
        ...['-kernel', `${kernelFolder}/boot/${kernel}`],
        // With `norandmaps`, qemu can reuse the code that it has translated.
        ...['-append', 'console=ttyS0 quiet panic=-1 norandmaps'],
        ...disks.flatMap((device, index) => {
          writeFileSync(`${folder}/disk${index}`, Buffer.alloc(64 * 2 ** 20));
          const drive = `if=none,id=disk${index},format=raw,file=disk${index}`;
          return ['-drive', drive, '-device', `${device},drive=disk${index}`];
        }),
      ],
      { cwd: folder, timeout: 15 * 60_000 },
    );
    const output = readFileSync(`${folder}/output`, 'utf8').replaceAll('\r', '');
    if (output === '') throw new Error(`the guest did not boot: ${readFileSync(`${folder}/console`)}`);
    return output;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function writeInitramfs(folder: string, script: string, modules: readonly string[]): void {
  const files = `${folder}/files`;
  mkdirSync(`${files}/host`, { recursive: true });
  copyFileSync(findProgram('busybox')!, `${files}/busybox`);
  writeFileSync(
    `${files}/script`,
    `export PATH='${process.env.PATH}:/usr/sbin:/sbin'\ncd '${root}'\n${script}`,
  );
  const init = `#!/busybox sh
    for module in ${copyModules(modules, files).join(' ')}; do /busybox insmod /$module.ko; done
    /busybox mount -t 9p -o trans=virtio,ro,cache=loose,msize=512000 host /host
    /busybox mount -t proc proc /host/proc
    /busybox mount -t sysfs sysfs /host/sys
    /busybox mount -t devtmpfs dev /host/dev
    for path in run mnt var/lib; do /busybox mount -t tmpfs tmpfs /host/$path; done
    /busybox cp /script /host/run/
    exec /busybox switch_root /host /bin/sh -c 'sh /run/script 2>&1 | cat >/dev/ttyS1; busybox poweroff -f'`;
  writeFileSync(`${files}/init`, init, { mode: 0o755 });
  execFileSync('sh', ['-c', 'find . | cpio --quiet --create --format newc >../initrd'], { cwd: files });
}

/** Copies the modules with their dependencies, and returns their names in the order of loading. */
function copyModules(wanted: readonly string[], target: string): string[] {
  const paths = readdirSync(kernelFolder, { recursive: true, encoding: 'utf8' });
  const nameOf = (path: string) => /^(.*)\.ko(\.xz)?$/.exec(basename(path))?.[1]?.replaceAll('-', '_');
  const copied = new Set<string>();
  const copy = (name: string) => {
    const path = paths.find((each) => nameOf(each) === name);
    // A module without a file is built into the kernel.
    if (path === undefined || copied.has(name)) return;
    const code = execFileSync('xzcat', ['--force', join(kernelFolder, path)], { maxBuffer: 2 ** 26 });
    const dependencies = /\0depends=([^\0]*)/.exec(code.toString('latin1'))?.[1] ?? '';
    for (const other of dependencies.split(',')) copy(other.replaceAll('-', '_'));
    writeFileSync(`${target}/${name}.ko`, code);
    copied.add(name);
  };
  wanted.forEach(copy);
  return [...copied];
}
