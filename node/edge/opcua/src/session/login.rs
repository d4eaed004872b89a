//! Opens a session: checks the server's certificate, proves both identities, and logs the user in.
//!
//! The certificate is checked before anything secret is sent. The server then shows that it has the certificate's key,
//! by decrypting the channel's first message and by signing a random number of the client's.
//!
//! After a broken connection, the old session is activated on the new channel if the server still has it (OPC 10000-4,
//! 6.7). A server that allows only one session would refuse a new one until the old one has expired.
use std::sync::Arc;
use std::time::Duration;

use opcua::core::ResponseMessage;
use opcua::crypto::{
    SecurityPolicy, X509, create_signature_data, legacy_encrypt_secret, random, verify_signature_data,
};
use opcua::types::{
    ActivateSessionRequest, AnonymousIdentityToken, ApplicationDescription, ApplicationType, ByteString,
    CreateSessionRequest, CreateSessionResponse, EndpointDescription, Error, ExtensionObject, NodeId, ServerState,
    SignatureData, StatusCode, UserNameIdentityToken, UserTokenPolicy, UserTokenType,
};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore, watch};
use tokio::time::Instant;

use super::reads::NODES_PER_READ_MAX;
use super::suspects::NEW_SUSPECTS_MAX;
use super::{Session, SessionMemory};
use crate::channel::{Channel, MESSAGE_BYTES_MAX, RSA_TIMEOUT_MIN, Wire, no_rsa_key, other_answer};
use crate::endpoint::{application_uri, choose, describe, endpoints, is_protective, is_tcp, policy_of};
use crate::error::RequestError;
use crate::identity::{APPLICATION_NAME, OwnIdentity};
use crate::value::status_name;
use crate::{UaCertificate, UaError, UaSecurity, UaSettings};

/// The session of a client that was killed takes one of the server's few places for this long.
const IDLE_MAX: Duration = Duration::from_secs(30);
const NONCE_BYTES: usize = 32;
const PRODUCT_URI: &str = "urn:kvarter";

/// What is decided and checked before the secure channel opens.
struct Terms<'a> {
    settings: &'a UaSettings,
    endpoint: EndpointDescription,
    /// The client's certificate and key. `None` on a channel without security.
    identity: Option<OwnIdentity>,
    server: Option<X509>,
    user_policy: UserTokenPolicy,
    password: Vec<u8>,
}

/// A session that the server has created, with all that is needed to activate it on any channel.
#[derive(Clone)]
pub(super) struct ServerSession {
    /// The session is only activated while the server offers this same endpoint, which includes its certificate.
    endpoint: EndpointDescription,
    application_uri: String,
    token: NodeId,
    /// The server's latest nonce, which the next activation signs.
    nonce: ByteString,
    idle_max: Duration,
    /// Whether an attempt to activate it has got no answer.
    is_doubted: bool,
}

impl Session {
    pub(crate) async fn open(settings: &UaSettings, memory: &Arc<SessionMemory>) -> Result<(Self, Wire), UaError> {
        let terms = Terms::agree(settings).await?;
        // A dead server has failed before, when it was asked for its endpoints.
        let timeout = settings.timeout.max(RSA_TIMEOUT_MIN);
        let url = settings.url.for_sessions();
        let opened = Channel::open(&url, terms.endpoint.clone(), terms.identity.as_ref(), timeout);
        let (channel, mut wire) = opened.await.map_err(|error| terms.channel_refusal(error))?;
        let mut session = Self {
            channel,
            token: NodeId::null(),
            idle_max: IDLE_MAX,
            security: describe(&terms.endpoint).unwrap_or_default(),
            application_uri: String::new(),
            memory: Arc::clone(memory),
            state: Mutex::new(ServerState::Running as i32),
            namespaces: Mutex::default(),
            read_limit: Mutex::new(NODES_PER_READ_MAX),
            read_turn: Semaphore::new(1),
            new_suspects: Semaphore::new(NEW_SUSPECTS_MAX),
            known_suspects: Semaphore::new(1),
            data_types: Mutex::default(),
            keep_alive_sent_at: watch::Sender::new(Instant::now()),
            gone_silent: Notify::new(),
        };
        match wire.during(Box::pin(session.log_in(&terms))).await {
            Ok(()) => {
                session.channel.timeout = settings.timeout;
                Ok((session, wire))
            }
            Err(error) => {
                if !session.token.is_null() && !matches!(error, UaError::Timeout(_) | UaError::Disconnected(_)) {
                    session.close(&mut wire).await;
                }
                Err(error)
            }
        }
    }

    async fn log_in(&mut self, terms: &Terms<'_>) -> Result<(), UaError> {
        let old = self.memory.session.lock().take();
        let is_resumed = match old.filter(|old| old.endpoint == terms.endpoint) {
            Some(old) => match self.activate(terms, old.clone()).await {
                Err(unanswered @ (UaError::Timeout(_) | UaError::Disconnected(_))) => {
                    // The session gets only one more try, since some servers refuse it by closing the connection.
                    if !old.is_doubted {
                        *self.memory.session.lock() = Some(ServerSession { is_doubted: true, ..old });
                    }
                    return Err(unanswered);
                }
                activated => activated.is_ok(),
            },
            None => false,
        };
        if !is_resumed {
            let nonce = random::byte_string(NONCE_BYTES);
            let created = terms.create(&self.channel, &nonce).await?;
            // A session that fails a check is closed with this token.
            self.token = created.authentication_token.clone();
            self.activate(terms, terms.check(*created, &nonce)?).await?;
        }
        self.learn_read_limit().await?;
        Ok(self.learn_status().await?)
    }

    async fn activate(&mut self, terms: &Terms<'_>, session: ServerSession) -> Result<(), UaError> {
        terms.check_nonce(&session.nonce)?;
        let nonce = terms.activate(&self.channel, &session).await?;
        self.token = session.token.clone();
        self.idle_max = session.idle_max;
        self.application_uri.clone_from(&session.application_uri);
        *self.memory.session.lock() = Some(ServerSession { nonce, is_doubted: false, ..session });
        Ok(())
    }
}

impl<'a> Terms<'a> {
    async fn agree(settings: &'a UaSettings) -> Result<Self, UaError> {
        let mut endpoint = choose(&endpoints(&settings.url, settings.timeout).await?, settings)?;
        let certificate = UaCertificate::from_der(endpoint.server_certificate.as_ref());
        let server = certificate.as_ref().and_then(UaCertificate::for_channel);
        // The library cannot parse the authorities that may follow the certificate.
        endpoint.server_certificate = server.as_ref().map(X509::as_byte_string).unwrap_or_default();
        let check_trust = || {
            let (Some(certificate), Some(_)) = (&certificate, &server) else {
                return Err(no_rsa_key());
            };
            certificate.check(settings.trust.as_ref(), &settings.url.host)
        };

        let mut identity = None;
        if settings.security != UaSecurity::None {
            check_trust()?;
            let key_bits = server.as_ref().and_then(|server| server.key_length().ok());
            if !key_bits.is_some_and(|bits| policy_of(&endpoint).is_valid_keylength(bits)) {
                return Err(UaError::malformed("the key of its certificate has a size that its policy forbids"));
            }
            identity = Some(settings.identity.as_ref().ok_or(UaError::NoIdentity)?.load()?);
        }

        let user_policy = user_policy(&endpoint, settings)?;
        let mut password = Vec::new();
        if let Some(login) = &settings.login {
            if settings.security != UaSecurity::SignAndEncrypt && !login.allows_plain_password {
                if !is_protective(password_policy(&user_policy, &endpoint), settings) {
                    return Err(UaError::PlainPassword);
                }
                // Encryption for a certificate that anybody could have sent protects nothing.
                check_trust()?;
            }
            password = login.read_password()?;
        }
        Ok(Self { settings, endpoint, identity, server, user_policy, password })
    }

    async fn create(&self, channel: &Channel, nonce: &ByteString) -> Result<Box<CreateSessionResponse>, UaError> {
        let identity = self.identity.as_ref();
        let request = CreateSessionRequest {
            request_header: channel.header(&NodeId::null()),
            client_description: ApplicationDescription {
                application_uri: identity.map_or(PRODUCT_URI, |identity| &identity.application_uri).into(),
                product_uri: PRODUCT_URI.into(),
                application_name: APPLICATION_NAME.into(),
                application_type: ApplicationType::Client,
                ..ApplicationDescription::default()
            },
            endpoint_url: self.settings.url.for_sessions().as_str().into(),
            session_name: APPLICATION_NAME.into(),
            client_nonce: nonce.clone(),
            client_certificate: identity.map(|identity| identity.x509.as_byte_string()).unwrap_or_default(),
            requested_session_timeout: IDLE_MAX.as_secs_f64() * 1000.0,
            max_response_message_size: MESSAGE_BYTES_MAX,
            ..CreateSessionRequest::default()
        };
        match channel.send(request.into()).await {
            Ok(ResponseMessage::CreateSession(created)) => Ok(created),
            Ok(_) => Err(other_answer()),
            Err(RequestError::Status(status)) if is_about_certificate(status) => Err(self.identity_refusal(status)),
            Err(error) => Err(error.into()),
        }
    }

    fn check(&self, created: CreateSessionResponse, nonce: &ByteString) -> Result<ServerSession, UaError> {
        self.check_signature(&created, nonce)?;
        let signed = self.best_endpoint(&created);
        self.check_policy(signed.as_ref())?;
        // If the signed endpoint names no application, as versions up to 1.03 of the standard recommend, the unsigned one
        // counts.
        let signed_uri = signed.as_ref().map(application_uri).filter(|uri| !uri.is_empty());
        let application_uri = signed_uri.unwrap_or_else(|| application_uri(&self.endpoint));
        self.check_application(&application_uri)?;
        Ok(ServerSession {
            is_doubted: false,
            endpoint: self.endpoint.clone(),
            application_uri,
            token: created.authentication_token,
            nonce: created.server_nonce,
            idle_max: Duration::try_from_secs_f64(created.revised_session_timeout / 1000.0).unwrap_or(IDLE_MAX),
        })
    }

    fn check_signature(&self, created: &CreateSessionResponse, nonce: &ByteString) -> Result<(), UaError> {
        let Some((identity, server)) = self.identity.as_ref().zip(self.server.as_ref()) else { return Ok(()) };
        let policy = policy_of(&self.endpoint);
        verify_signature_data(&created.server_signature, policy, server, &identity.x509, nonce.as_ref())
            .map_err(|_invalid| UaError::malformed("its signature does not belong to its certificate"))
    }

    /// Chooses again among the endpoints, from the list that the server has sent through the secure channel.
    fn best_endpoint(&self, created: &CreateSessionResponse) -> Option<EndpointDescription> {
        let mut signed = created.server_endpoints.clone().unwrap_or_default();
        signed.retain(is_tcp);
        choose(&signed, self.settings).ok()
    }

    /// The server must be the application that its certificate names (OPC 10000-4, 5.6.2 and 6.1.3).
    fn check_application(&self, stated: &str) -> Result<(), UaError> {
        let is_accepted = self.settings.accepted_application_uri.as_deref() == Some(stated);
        if self.settings.security == UaSecurity::None || is_accepted {
            return Ok(());
        }
        let certificate = UaCertificate::from_der(self.endpoint.server_certificate.as_ref()).ok_or_else(no_rsa_key)?;
        certificate.check_application(stated)
    }

    /// The first list of endpoints was not signed, so somebody may have removed the better policies from it. The lists
    /// are not compared as a whole, since a server may name other addresses in each.
    fn check_policy(&self, signed: Option<&EndpointDescription>) -> Result<(), UaError> {
        let has_current_policy = signed.is_some_and(|best| !policy_of(best).is_deprecated());
        if policy_of(&self.endpoint).is_deprecated() && has_current_policy {
            return Err(UaError::malformed(
                "it has a current policy, which its unsigned list of endpoints has left out",
            ));
        }
        Ok(())
    }

    /// The password is encrypted together with the server's nonce, which anybody can change on a channel without
    /// security. The server would take the end of the password for the start of a shortened nonce, and its answer would
    /// show whether the two are equal.
    fn check_nonce(&self, nonce: &ByteString) -> Result<(), UaError> {
        let has_secret = self.settings.login.as_ref().is_some_and(|login| !login.allows_plain_password);
        if has_secret && self.settings.security == UaSecurity::None && nonce.as_ref().len() < NONCE_BYTES {
            return Err(UaError::malformed("its nonce is too short to protect the password"));
        }
        Ok(())
    }

    /// Returns the server's next nonce.
    async fn activate(&self, channel: &Channel, session: &ServerSession) -> Result<ByteString, UaError> {
        let nonce = &session.nonce;
        let unusable = |error: Error| UaError::Malformed(status_name(error.status()));
        let policy = policy_of(&self.endpoint);
        let client_signature = match &self.identity {
            Some(own) => create_signature_data(&own.key, policy, &self.endpoint.server_certificate, nonce),
            None => Ok(SignatureData::null()),
        };
        let request = ActivateSessionRequest {
            request_header: channel.header(&session.token),
            client_signature: client_signature.map_err(unusable)?,
            user_identity_token: self.user_token(nonce).map_err(unusable)?,
            ..ActivateSessionRequest::default()
        };
        match channel.send(request.into()).await {
            Ok(ResponseMessage::ActivateSession(activated)) => Ok(activated.server_nonce),
            Ok(_) => Err(other_answer()),
            Err(RequestError::Status(status)) if is_about_certificate(status) => Err(self.identity_refusal(status)),
            Err(RequestError::Status(status)) => Err(UaError::LoginRefused(status_name(status))),
            Err(RequestError::Failed(error)) => Err(error),
        }
    }

    fn user_token(&self, nonce: &ByteString) -> Result<ExtensionObject, Error> {
        let policy_id = self.user_policy.policy_id.clone();
        let Some(login) = &self.settings.login else {
            return Ok(ExtensionObject::from_message(AnonymousIdentityToken { policy_id }));
        };
        let mut token =
            UserNameIdentityToken { policy_id, user_name: login.user.as_str().into(), ..Default::default() };
        if password_policy(&self.user_policy, &self.endpoint) == SecurityPolicy::None {
            token.password = self.password.clone().into();
        } else {
            let (policy, mode) = (policy_of(&self.endpoint), self.endpoint.security_mode);
            let encrypted =
                legacy_encrypt_secret(policy, mode, &self.user_policy, nonce.as_ref(), &self.server, &self.password)?;
            token.password = encrypted.secret;
            token.encryption_algorithm = encrypted.encryption_algorithm;
        }
        Ok(ExtensionObject::from_message(token))
    }

    /// Many servers close the connection of a client that they do not trust, without a reason.
    fn channel_refusal(&self, error: RequestError) -> UaError {
        match error {
            RequestError::Status(status) if status_name(status).starts_with("BadTcp") => {
                UaError::Refused(status_name(status))
            }
            RequestError::Status(status) => self.identity_refusal(status),
            RequestError::Failed(error) => error,
        }
    }

    fn identity_refusal(&self, status: StatusCode) -> UaError {
        let status = status_name(status);
        match &self.identity {
            Some(own) => UaError::IdentityRefused { status, fingerprint: own.certificate.fingerprint() },
            None => UaError::Refused(status),
        }
    }
}

fn is_about_certificate(status: StatusCode) -> bool {
    status == StatusCode::BadSecurityChecksFailed || status.sub_code().name().starts_with("BadCertificate")
}

/// Of several ways to log in, one that protects the password comes first.
fn user_policy(endpoint: &EndpointDescription, settings: &UaSettings) -> Result<UserTokenPolicy, UaError> {
    let (wanted, refusal) = match settings.login {
        Some(_) => (UserTokenType::UserName, "it accepts no user with a password"),
        None => (UserTokenType::Anonymous, "it accepts no anonymous client, so give a user and a password file"),
    };
    let offered = endpoint.user_identity_tokens.iter().flatten().filter(|policy| policy.token_type == wanted);
    let supported = offered.filter(|policy| password_policy(policy, endpoint) != SecurityPolicy::Unknown);
    let best = supported.min_by_key(|policy| !is_protective(password_policy(policy, endpoint), settings));
    best.cloned().ok_or_else(|| UaError::LoginRefused(refusal.to_owned()))
}

/// How the password itself is encrypted, whatever the channel does.
fn password_policy(user_policy: &UserTokenPolicy, endpoint: &EndpointDescription) -> SecurityPolicy {
    match user_policy.security_policy_uri.as_ref() {
        "" => policy_of(endpoint),
        uri => SecurityPolicy::from_uri(uri),
    }
}
