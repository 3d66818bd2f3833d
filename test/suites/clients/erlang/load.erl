%% A program with eetcd. Its arguments are NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md.
-module(load).
-export([main/1]).

-define(TIMEOUT, 20000).
-define(BURST, 10).

main([Name, Endpoints, Seconds, Rate | CaFile]) ->
    {ok, _} = application:ensure_all_started(eetcd),
    {ok, _} = connect(string:lexemes(Endpoints, ","), CaFile, 20),
    End = now_ms() + 1000 * number(Seconds),
    Interval = case number(Rate) of 0 -> 0; PerSecond -> round(1000 / PerSecond) end,
    %% With TLS, etcd's own trailers are not those that eetcd's asynchronous campaign waits for.
    Jobs = [write, write, write, watch, watch] ++ [campaign || CaFile =:= []],
    Workers = [
        spawn_monitor(fun() -> work(Job, list_to_binary([Name, $/, integer_to_list(I)]), End, Interval) end)
     || {I, Job} <- lists:enumerate(Jobs)
    ],
    [normal = await(Worker) || Worker <- Workers],
    halt().

%% eetcd's time-out for a connection is too short for a busy machine.
connect(Endpoints, CaFile, Tries) ->
    case open(Endpoints, CaFile) of
        {error, _} when Tries > 1 -> connect(Endpoints, CaFile, Tries - 1);
        Result -> Result
    end.

open(Endpoints, []) ->
    eetcd:open(store, Endpoints);
open(Endpoints, [CaFile]) ->
    eetcd:open(store, Endpoints, tls, [{verify, verify_peer}, {cacertfile, CaFile}, {server_name_indication, "localhost"}]).

%% Each call has its own process, so that a failed call leaves no messages for the next.
work(Job, Key, End, Interval) ->
    Began = now_ms(),
    Problem =
        case await(spawn_monitor(fun() -> call(Job, Key) end)) of
            normal -> "";
            Reason -> io_lib:format("~0P", [Reason, 20])
        end,
    io:format("~s ~b ~b ~s~n", [Job, Began, now_ms() - Began, Problem]),
    timer:sleep(max(0, Began + Interval - now_ms())),
    now_ms() < End andalso work(Job, Key, End, Interval).

call(write, Key) ->
    Value = rand:bytes(100),
    write(Key, Value),
    {ok, #{kvs := [#{value := Value}]}} = eetcd_kv:get(context(), Key);
%% The watch begins in the past, and then gets the events of concurrent writers.
call(watch, Key) ->
    First = write(Key, <<"first">>),
    Opened = eetcd_watch:watch(store, #{key => Key, start_revision => First}, ?TIMEOUT),
    ok = element(1, Opened),
    Writers = [spawn_monitor(fun() -> exit(write(Key, <<"next">>)) end) || _ <- lists:seq(1, ?BURST)],
    Revisions = lists:sort([await(Writer) || Writer <- Writers]),
    true = lists:all(fun is_integer/1, Revisions),
    eetcd_watch:unwatch(expect_events(element(2, Opened), [First | Revisions]), ?TIMEOUT);
call(campaign, Key) ->
    {ok, #{'ID' := Lease}} = eetcd_lease:grant(context(), 30),
    Election = <<Key/binary, (integer_to_binary(Lease))/binary>>,
    {ok, Campaign} = eetcd_election:campaign_request(store, Election, Lease, <<"me">>),
    {ok, #{campaign := #{lease := Lease}}} = eetcd_election:campaign_response(Campaign, next_message()),
    {ok, _} = eetcd_lease:revoke(context(), Lease).

expect_events(Watch, []) ->
    Watch;
expect_events(Watch, Revisions) ->
    case eetcd_watch:watch_stream(Watch, next_message()) of
        {more, Next} ->
            expect_events(Next, Revisions);
        {ok, Next, #{events := Events}} ->
            Seen = [Revision || #{kv := #{mod_revision := Revision}} <- Events],
            {Seen, Rest} = lists:split(length(Seen), Revisions),
            expect_events(Next, Rest)
    end.

write(Key, Value) ->
    {ok, #{header := #{revision := Revision}}} = eetcd_kv:put(context(), Key, Value),
    Revision.

context() -> eetcd:with_timeout(eetcd:new(store), ?TIMEOUT).

next_message() ->
    receive Message -> Message after ?TIMEOUT -> exit(no_response) end.

await({Pid, Monitor}) ->
    receive {'DOWN', Monitor, process, Pid, Reason} -> Reason end.

number(Text) ->
    try list_to_integer(Text) catch error:badarg -> list_to_float(Text) end.

now_ms() -> os:system_time(millisecond).
