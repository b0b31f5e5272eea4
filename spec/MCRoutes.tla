------------------------------ MODULE MCRoutes ------------------------------
(***************************************************************************)
(* Safety when a Replica keeps its route after a heartbeat. The code makes *)
(* that choice by timers that the specification lacks, so this model is    *)
(* not compared with it step by step, as those of MC.tla are.              *)
(***************************************************************************)
EXTENDS MC

\* N1 turns from one node to another, while N2 leads.
RoutesNext == CampaignNext \/ FireReplicaFollowNext(1)
=============================================================================
