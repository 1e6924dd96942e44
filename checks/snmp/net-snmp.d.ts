/** The parts of the package `net-snmp` that we use. It has no types of its own. */
declare module 'net-snmp' {
  export interface Varbind {
    readonly oid: string;
    /** The type of the value, as its BER tag. */
    readonly type: number;
    readonly value: Buffer | string | number | boolean | null;
  }

  export interface Session {
    get(oids: readonly string[], done: (error: Error | null, varbinds: Varbind[]) => void): void;
    /** Walks all values below `oid` and passes them to `feed`, which returns true to stop the walk. */
    subtree(oid: string, feed: (varbinds: Varbind[]) => boolean, done: (error?: Error | null) => void): void;
    on(event: 'error', listener: (error: Error) => void): void;
  }

  const snmp: {
    readonly Version2c: number;
    readonly SecurityLevel: Readonly<Record<'noAuthNoPriv' | 'authNoPriv' | 'authPriv', number>>;
    readonly AuthProtocols: Readonly<Record<string, number>>;
    readonly PrivProtocols: Readonly<Record<string, number>>;
    createSession(target: string, community: string, options: object): Session;
    createV3Session(target: string, user: object, options: object): Session;
  };
  export default snmp;
}
