/**
 * The objects that Raft entries store without their keys; see `CompactCodec`. Keys are otherwise half of
 * the bytes of a change, and every server has to decode them.
 *
 * An entry refers to a shape by its position in this list, so the list is part of the format: never change or
 * remove a line. An object with other keys, or with keys in another order, is stored with its keys.
 */
export const commandShapes: ReadonlyArray<readonly string[]> = [
  'body idempotencyKey wallMs clusterMs clockSteps',
  // The commands `journal` and `sync`.
  'kind v identity journalId records limit',
  'kind v identity journalId revision services checks limit',
  'node nodeId address datacenter taggedAddresses meta settings',
  'level remote',
  'failedAfterMs sleeps version',
  'rowsMax bytesMax servicesMax',
  'kind revision observedAtWallMs ageMs check status output cause',
  'kind revision observedAtWallMs ageMs check service status output cause',
  'kind revision observedAtWallMs ageMs check service definition status output cause',
  'kind revision observedAtWallMs ageMs check definition status output cause',
  'kind revision run observedAtWallMs ageMs check status output cause',
  'kind revision run observedAtWallMs ageMs check service status output cause',
  'kind revision run observedAtWallMs ageMs check service definition status output cause',
  'kind revision run observedAtWallMs ageMs check definition status output cause',
  'kind revision observedAtWallMs ageMs service',
  'kind revision observedAtWallMs ageMs check',
  'id name',
  'id name tags address port meta taggedAddresses weights enableTagOverride kind',
  'passing warning',
  'id name notes status output serviceId type definition',
  // The command `notify.save`.
  'kind v put remove announcements',
  'offset sequence',
  'severity suppressedBy isAcknowledged releasedClusterMs parent due announced ended',
  'status suppressed serviceName earlierMs offset',
  'receiver severity severityOffset atClusterMs isNotified',
  'id receiver kind lane scope hasEnded number notifiedClusterMs members',
  'atClusterMs samples flapping',
  // The commands `journal`, `sync` and `notify.save` without `v`.
  'kind identity journalId records limit',
  'kind identity journalId revision services checks limit',
  'kind put remove announcements',
  // An incident in the command `notify.store`. This is the last of the 32 shapes that the codec allows.
  'id receiver kind lane scope hasEnded number notifiedClusterMs alerts',
].map((keys) => keys.split(' '));
