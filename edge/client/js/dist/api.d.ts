export interface Place {
    lat: number;
    lng: number;
}
export interface Area extends Place {
    /** Metres, or a text with a unit: "2km". */
    radius?: number | string;
    /** How many stores. */
    limit?: number;
}
/** What a wait is based on: the last report, what is usual at this hour, or both. */
export type Basis = "report" | "report_and_usual" | "usual";
/** A store's last report, and what to expect now. */
export interface Queue {
    id: string;
    /** People waiting, as last reported. It is null if there is no report. */
    length: number | null;
    /** The expected wait in seconds. It is null if the store is closed or nobody can tell. Never show that as 0. */
    wait_s: number | null;
    /** One wait in ten is shorter. */
    wait_low_s?: number | null;
    /** Nine waits in ten are shorter. */
    wait_high_s: number | null;
    basis?: Basis | null;
    /** The store closes before somebody who joins now would be served. */
    closes_first?: boolean;
    /** Present if a wait was reported instead of a length. */
    reported_wait_s?: number;
    /** When the length was seen. */
    updated_at: string | null;
}
/** Whether a store is open, with times on its own clock. null means not known, or does not apply. */
export interface Opening {
    open?: boolean | null;
    opens_at?: string | null;
    closes_at?: string | null;
}
export interface Line extends Queue, Opening {
}
/** A store in a snapshot. Stores of an area have their place. */
export interface LiveStore extends Line, Partial<Place> {
    name?: string | null;
    distance_m?: number;
}
export interface Reported {
    /** Seconds since updated_at. */
    age_s: number | null;
    /** The store takes nobody until then. */
    closed_until?: string;
}
/** A length of null withdraws the last report. closed_until is a time or "today"; a past time reopens the store. */
export type Report = ({
    length: number | null;
} | {
    delta: number;
} | {
    wait_s: number;
} | {
    closed_until: string;
}) & {
    observed_at?: string;
};
export interface ReportAnswer extends Queue, Reported {
    applied: boolean;
    /** Why it was not applied. */
    reason?: string;
    /** The length was brought back into its range. */
    clamped: boolean;
}
export interface Address {
    street?: string;
    city?: string;
    state?: string;
    postcode?: string;
    country?: string;
}
export interface Details {
    brand?: string;
    tags?: string[];
    /** In OpenStreetMap's opening_hours syntax. */
    hours?: string;
    phone?: string;
}
export interface Store extends Place, Details {
    id: string;
    name: string;
    address?: Address;
    timezone?: string;
    timezone_derived?: boolean;
    /** Mean seconds to serve one person. */
    service_s?: number;
    service_learned?: boolean;
}
export interface StoreAnswer {
    store: Store & Opening;
    /** Names this version of the store, for ifMatch. */
    etag: string;
}
/** The name and the address are null only while the node cannot read its database. */
export interface FoundStore extends Place {
    id: string;
    name: string | null;
    address: Address | null;
}
export interface SearchQuery extends Partial<Place> {
    /** Prefixes of words in the name, brand, street, postcode or city. */
    q: string;
    limit?: number;
}
export interface SearchAnswer {
    stores: (FoundStore & {
        distance_m?: number;
    })[];
}
export interface NearbyQuery extends Area {
    sort?: "distance" | "wait" | "fastest";
    /** Metres a second, for "fastest". */
    speed?: number;
    /** A time within two weeks. Each store then has `expected`. */
    at?: Date | string;
    open_now?: boolean;
    /** false leaves out the stores that are known to be closed. */
    closed?: boolean;
    /** Seconds. */
    max_wait?: number;
    /** A store must have every one. */
    tag?: string | readonly string[];
    brand?: string;
    /** The fields to return for each store. The others are left out. */
    fields?: string | readonly Exclude<keyof NearbyStore, "expected">[];
    cursor?: string | null;
    consistency?: "eventual" | "session" | "strong";
}
export interface Expected {
    length: number;
    wait_s: number;
    wait_low_s: number;
    wait_high_s: number;
    basis: Basis;
    closes_first?: boolean;
}
export interface LastReport {
    length: number;
    reported_wait_s?: number;
    updated_at: string;
    age_s: number;
}
type OrNull<T> = {
    [Member in keyof T]: T[Member] | null;
};
/** It has its Details only if `fields` names them. Like the name, they may be null. */
export interface NearbyStore extends FoundStore, Opening, OrNull<Details> {
    distance_m: number;
    /** It is null if the store is closed or nobody can tell. That is not an empty line. */
    queue: (Expected & LastReport & {
        usual_length: number | null;
    }) | null;
    last_report?: LastReport;
    expected?: Expected | null;
}
export interface NearbyAnswer {
    stores: NearbyStore[];
    region: string;
    as_of: string;
    lag_s: number;
    next_cursor: string | null;
}
export {};
