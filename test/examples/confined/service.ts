// Imposes the directives of a systemd unit, as systemd.exec(5) describes them. A real systemd would need cgroups of the
// machine, which no namespace keeps apart from it.
import { execFileSync } from 'node:child_process'
import { Confinement, type ErrorName } from './confinement.ts'

/** It is the first of systemd's range, and has no entry in /etc/passwd. */
const DYNAMIC_USER = 61184
const FAMILIES: Readonly<Record<string, number>> = { AF_UNIX: 1, AF_INET: 2, AF_INET6: 10, AF_NETLINK: 16 }
const ALL_BITS = 0xffffffff
const NAMESPACE_FLAGS = 0x7e020000
const SET_ID_BITS = 0o6000
/** These are SCHED_OTHER, SCHED_BATCH and SCHED_IDLE. */
const ORDINARY_POLICIES = [0, 3, 5]
/** The index of the mode among the arguments of each call. */
const MODE_ARGUMENTS = { chmod: 1, fchmod: 1, fchmodat: 2, fchmodat2: 2, mkdir: 1, mkdirat: 2, openat: 3 }

/** These say when the service starts and ends, and do not restrict what the broker does meanwhile. */
const WITHOUT_EFFECT = new Set([
  'Description',
  'After',
  'Wants',
  'WantedBy',
  'Restart',
  'RestartSec',
  'TimeoutStopSec',
  'SuccessExitStatus',
  'OOMScoreAdjust',
  'RemoveIPC',
])

type Directive = (service: Confinement, value: string) => void

/**
 * A key with a value stands for that value only. They are applied in this order: a later one narrows the filter, and
 * the temporary directories are covered last, because the sandbox's own files may be there.
 */
const DIRECTIVES: Readonly<Record<string, Directive>> = {
  ExecStart(service, value) {
    service.start = value.split(' ')
  },
  WorkingDirectory(service, value) {
    service.workingDirectory = value
  },
  ConfigurationDirectory(service, value) {
    service.settingsPath = `/etc/${value}/server.properties`
  },
  'DynamicUser=yes': (service) => service.runAs(DYNAMIC_USER, DYNAMIC_USER),
  // A dynamic user's directory is reached through a symbolic link.
  StateDirectory({ sandbox, data }, value) {
    sandbox.mount(data, `/var/lib/private/${value}`, false)
    sandbox.link(`/var/lib/${value}`, `private/${value}`)
  },
  // Where the limit may not be raised, systemd takes the highest that it can.
  LimitNOFILE: ({ sandbox }, value) => sandbox.setUp(`ulimit -n ${value} 2>/dev/null || ulimit -n $(ulimit -Hn)`),
  'CapabilityBoundingSet=': (service) => service.dropCapabilities(),
  'NoNewPrivileges=yes': (service) => service.privileges.push('--no-new-privs'),

  SystemCallFilter: (service, value) => service.allow(value.split(' ').flatMap(callsOf)),
  SystemCallErrorNumber(service, value) {
    service.error = value === 'kill' ? null : (value as ErrorName)
  },
  // A filter of libseccomp has only the native architecture, unless others are added.
  'SystemCallArchitectures=native': () => undefined,
  RestrictAddressFamilies(service, value) {
    service.narrow('socket', 0, ALL_BITS, value.split(' ').map(familyOf), 'EAFNOSUPPORT')
  },
  'RestrictNamespaces=yes'(service) {
    service.narrow('clone', 0, NAMESPACE_FLAGS, [0])
    service.narrow('unshare', 0, NAMESPACE_FLAGS, [0])
    service.refuse(['setns'], 'EPERM')
    service.refuse(['clone3'], 'ENOSYS')
  },
  'RestrictRealtime=yes': (service) => service.narrow('sched_setscheduler', 1, ALL_BITS, ORDINARY_POLICIES),
  'RestrictSUIDSGID=yes'(service) {
    for (const [call, argument] of Object.entries(MODE_ARGUMENTS)) service.narrow(call, argument, SET_ID_BITS, [0])
    service.refuse(['openat2'], 'ENOSYS')
  },
  'LockPersonality=yes': (service) => service.narrow('personality', 0, ALL_BITS, [0]),
  'ProtectClock=yes': (service) => service.refuse(callsOf('@clock'), 'EPERM'),
  'ProtectHostname=yes': (service) => service.refuse(['sethostname', 'setdomainname'], 'EPERM'),
  'ProtectKernelLogs=yes': (service) => service.refuse(['syslog'], 'EPERM'),

  'PrivateDevices=yes'(service) {
    service.hideDevices()
    service.refuse(callsOf('@raw-io'), 'EPERM')
  },
  'ProtectKernelModules=yes'(service) {
    service.cover('ro,mode=0', '/usr/lib/modules')
    service.refuse(callsOf('@module'), 'EPERM')
  },
  'ProtectProc=invisible': ({ sandbox }) => sandbox.setUp('mount -t proc -o hidepid=invisible proc /proc'),
  'ProtectKernelTunables=yes': (service) => service.makeReadOnly('/proc/sys', '/sys'),
  'ProtectControlGroups=yes': (service) => service.makeReadOnly('/sys/fs/cgroup'),
  'ProtectSystem=strict': ({ sandbox }) => sandbox.makeRootReadOnly(),
  'ProtectHome=yes': (service) => service.cover('ro,mode=0', '/home', '/root', '/run/user'),
  'PrivateTmp=yes': (service) => service.cover('mode=1777', '/tmp', '/var/tmp'),
  UMask: ({ sandbox }, value) => sandbox.setUp(`umask ${value}`),
}

/** Throws if the unit has a directive, or a value of one, that is not imposed here. */
export function confineAsService(directory: string, unit: string): Confinement {
  const lines = unit.split('\n').filter((line) => !/^\s*(#|\[|$)/.test(line))
  const keyOf = (line: string) => line.split('=', 1)[0]!
  const isKnown = (line: string) => line in DIRECTIVES || keyOf(line) in DIRECTIVES || WITHOUT_EFFECT.has(keyOf(line))
  // A tilde turns a list of what is allowed into one of what is refused.
  const unknown = lines.filter((line) => !isKnown(line) || line.includes('=~'))
  if (unknown.length > 0) throw new Error(`the test cannot impose ${unknown.join(', ')}`)

  const service = new Confinement(directory)
  for (const [name, impose] of Object.entries(DIRECTIVES)) {
    for (const line of lines.filter((each) => each === name || keyOf(each) === name))
      impose(service, line.slice(line.indexOf('=') + 1))
  }
  return service
}

/** Returns the calls of a group as this machine's systemd has them. Any other name is a call. */
export function callsOf(name: string): string[] {
  if (!name.startsWith('@')) return [name]
  const listing = execFileSync('systemd-analyze', ['syscall-filter', name], { encoding: 'utf8' })
  return (listing.match(/(?<=^ +)[@\w-]+$/gm) ?? []).flatMap(callsOf)
}

function familyOf(name: string): number {
  const family = FAMILIES[name]
  if (family === undefined) throw new Error(`the test cannot impose ${name}`)
  return family
}
